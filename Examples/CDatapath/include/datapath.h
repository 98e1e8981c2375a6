// The system calls of the datapath that Swift does not import. On failure, each returns -1 and sets errno.
#pragma once

#include <sys/types.h>

/// Attaches to a TAP device, or creates one that lasts as long as the returned descriptor.
int datapath_open_tap(const char *name);

/// Returns 1 if the TAP device is up, and 0 if it is down. Fails if it has left this network namespace.
int datapath_link_state(int tap);

/// Returns the descriptor of a new network namespace, and in `tap` that of its only device.
int datapath_create_namespace(const char *device, int *tap);

/// Starts a program in that network namespace, and in a new PID namespace and session. It is killed when the
/// calling thread ends.
pid_t datapath_spawn(int network, char *const arguments[]);
