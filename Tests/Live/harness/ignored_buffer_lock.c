// For LD_PRELOAD: a kernel that accepts SO_BUF_LOCK and ignores it, as gVisor does.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <sys/socket.h>

enum { BUFFER_LOCK = 72 };

int setsockopt(int socket, int level, int name, const void *value, socklen_t length) {
    int (*real)(int, int, int, const void *, socklen_t) = dlsym(RTLD_NEXT, "setsockopt");
    return level == SOL_SOCKET && name == BUFFER_LOCK ? 0 : real(socket, level, name, value, length);
}
