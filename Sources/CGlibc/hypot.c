// swift-numerics refers to hypot and hypotf, which glibc 2.35 gave a new symbol version. Linking to those would
// keep the program from starting on glibc 2.34 (RHEL 9, Amazon Linux 2023). hypotl has kept its version.
#include <math.h>

#define LOCAL __attribute__((weak, visibility("hidden"), no_builtin))

LOCAL double hypot(double x, double y) { return (double)hypotl(x, y); }

LOCAL float hypotf(float x, float y) { return (float)hypotl(x, y); }
