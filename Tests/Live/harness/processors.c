// Loaded by LD_PRELOAD, it makes a process see $VISIBLE_PROCESSORS processors. The threads still run on the real ones.
#define _GNU_SOURCE
#undef _FORTIFY_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int visible_count(void) {
    const char *text = getenv("VISIBLE_PROCESSORS");
    return text ? atoi(text) : 1;
}

// An allocator or a sanitizer may call this before dlsym works, so it uses glibc's second name for the function.
long sysconf(int name) {
    extern long __sysconf(int);
    return name == _SC_NPROCESSORS_ONLN || name == _SC_NPROCESSORS_CONF ? visible_count() : __sysconf(name);
}

int sched_getaffinity(pid_t process, size_t size, cpu_set_t *mask) {
    if ((size_t)visible_count() > 8 * size) {
        errno = EINVAL;
        return -1;
    }
    CPU_ZERO_S(size, mask);
    for (int left = visible_count(); left > 0; left--) CPU_SET_S(left - 1, size, mask);
    return 0;
}

// Dispatch sizes the pool for Swift's tasks with this.
int pthread_getaffinity_np(pthread_t thread, size_t size, cpu_set_t *mask) {
    return sched_getaffinity(0, size, mask) == 0 ? 0 : EINVAL;
}

// The cgroup's processor limits appear not to exist. Sets errno for such a file.
static bool is_hidden(const char *path) {
    const char *name = basename(path);
    const char *limits[] = {"cpu.max", "cpu.cfs_quota_us", "cpuset.cpus", "cpuset.cpus.effective",
                            "cpuset.effective_cpus"};
    for (size_t index = 0; index < sizeof limits / sizeof *limits; index++) {
        if (strcmp(name, limits[index]) == 0) {
            errno = ENOENT;
            return true;
        }
    }
    return false;
}

static int open_visible(int directory, const char *path, int flags, va_list rest) {
    bool has_mode = (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE;
    return is_hidden(path) ? -1 : syscall(SYS_openat, directory, path, flags, has_mode ? va_arg(rest, int) : 0);
}

int open(const char *path, int flags, ...) {
    va_list rest;
    va_start(rest, flags);
    int file = open_visible(AT_FDCWD, path, flags, rest);
    va_end(rest);
    return file;
}

int openat(int directory, const char *path, int flags, ...) {
    va_list rest;
    va_start(rest, flags);
    int file = open_visible(directory, path, flags, rest);
    va_end(rest);
    return file;
}

FILE *fopen(const char *path, const char *mode) {
    __typeof__(fopen) *next = dlsym(RTLD_NEXT, "fopen");
    return is_hidden(path) ? NULL : next(path, mode);
}

int open64(const char *path, int flags, ...) __attribute__((alias("open")));
int openat64(int directory, const char *path, int flags, ...) __attribute__((alias("openat")));
