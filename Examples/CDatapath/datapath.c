#define _GNU_SOURCE
#include "include/datapath.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

static int close_and_fail(int descriptor) {
    int code = errno;
    close(descriptor);
    errno = code;
    return -1;
}

int datapath_open_tap(const char *name) {
    struct ifreq request = {.ifr_flags = IFF_TAP | IFF_NO_PI};
    strncpy(request.ifr_name, name, IFNAMSIZ - 1);
    int tap = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    if (tap >= 0 && ioctl(tap, TUNSETIFF, &request) < 0) return close_and_fail(tap);
    return tap;
}

int datapath_link_state(int tap) {
    struct ifreq request = {0};
    if (ioctl(tap, TUNGETIFF, &request) < 0) return -1;
    int control = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (control < 0) return -1;
    if (ioctl(control, SIOCGIFFLAGS, &request) < 0) return close_and_fail(control);
    close(control);
    return (request.ifr_flags & IFF_UP) != 0;
}

static int open_own_namespace(void) { return open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC); }

int datapath_create_namespace(const char *device, int *tap) {
    int host = open_own_namespace();
    if (host < 0) return -1;
    // The first call proves that this thread will be allowed to return.
    if (setns(host, CLONE_NEWNET) < 0 || unshare(CLONE_NEWNET) < 0) return close_and_fail(host);
    int network = open_own_namespace();
    if (network >= 0 && (*tap = datapath_open_tap(device)) < 0) network = close_and_fail(network);
    if (setns(host, CLONE_NEWNET) < 0) abort();
    close(host);
    return network;
}

pid_t datapath_spawn(int network, char *const arguments[]) {
    pid_t child = (pid_t)syscall(SYS_clone, CLONE_NEWPID | SIGCHLD, NULL, NULL, NULL, NULL);
    if (child != 0) return child;
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || setns(network, CLONE_NEWNET) < 0) _exit(126);
    setsid();
    for (int number = 1; number < NSIG; number++) signal(number, SIG_DFL);
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    closefrom(STDERR_FILENO + 1);
    execv(arguments[0], arguments);
    _exit(127);
}
