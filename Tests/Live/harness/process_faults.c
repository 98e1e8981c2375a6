// Gives a process a slow disk and a wrong clock, for as long as a file says so. It is loaded by LD_PRELOAD;
// the file is named by AVIARY_FAULTS and holds four numbers of 64 bits: by how many seconds the wall clock is
// wrong, how many milliseconds a sync takes longer (-1: writes and syncs hang), on which device (0: all), and how
// many milliseconds a read takes longer on any device. Monotonic clocks stay right.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

struct faults {
    volatile int64_t clock_seconds;
    volatile int64_t sync_milliseconds;
    volatile uint64_t device;
    volatile int64_t read_milliseconds;
};

static const struct faults none;
static const struct faults *faults = &none;

__attribute__((constructor)) static void read_faults(void) {
    const char *path = getenv("AVIARY_FAULTS");
    int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (file < 0) return;
    void *shared = mmap(NULL, sizeof(struct faults), PROT_READ, MAP_SHARED, file, 0);
    if (shared != MAP_FAILED) faults = shared;
    close(file);
}

#define NEXT(name) \
    static __typeof__(&name) next; \
    if (!next) next = (__typeof__(&name))dlsym(RTLD_NEXT, #name)

int clock_gettime(clockid_t clock, struct timespec *now) {
    NEXT(clock_gettime);
    int code = next(clock, now);
    if (code == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) {
        now->tv_sec += faults->clock_seconds;
    }
    return code;
}

int gettimeofday(struct timeval *restrict now, void *restrict zone) {
    (void)zone;
    struct timespec precise;
    int code = clock_gettime(CLOCK_REALTIME, &precise);
    now->tv_sec = precise.tv_sec;
    now->tv_usec = precise.tv_nsec / 1000;
    return code;
}

time_t time(time_t *result) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (result) *result = now.tv_sec;
    return now.tv_sec;
}

// The kernel's clock is right, so times to wait for are put right too. Those of monotonic clocks are below.
static struct timespec as_the_kernel_has_it(const struct timespec *time) {
    struct timespec right = *time;
    if (right.tv_sec > 1000000000) right.tv_sec -= faults->clock_seconds;
    return right;
}

int pthread_cond_timedwait(pthread_cond_t *restrict condition, pthread_mutex_t *restrict mutex,
                           const struct timespec *restrict end) {
    NEXT(pthread_cond_timedwait);
    struct timespec right = as_the_kernel_has_it(end);
    return next(condition, mutex, &right);
}

int sem_timedwait(sem_t *restrict semaphore, const struct timespec *restrict end) {
    NEXT(sem_timedwait);
    struct timespec right = as_the_kernel_has_it(end);
    return next(semaphore, &right);
}

static void sleep_for(int64_t milliseconds) {
    struct timespec rest = {milliseconds / 1000, milliseconds % 1000 * 1000000};
    while (milliseconds > 0 && nanosleep(&rest, &rest) != 0) {}
}

static void wait_for_disk(int file) {
    struct stat status;
    if (faults->device && (fstat(file, &status) != 0 || status.st_dev != faults->device)) return;
    while (faults->sync_milliseconds < 0) usleep(10000);
    sleep_for(faults->sync_milliseconds);
}

ssize_t pread(int file, void *bytes, size_t count, off_t offset) {
    NEXT(pread);
    sleep_for(faults->read_milliseconds);
    return next(file, bytes, count, offset);
}

ssize_t pwrite(int file, const void *bytes, size_t count, off_t offset) {
    NEXT(pwrite);
    if (faults->sync_milliseconds < 0) wait_for_disk(file);
    return next(file, bytes, count, offset);
}

int fsync(int file) {
    NEXT(fsync);
    wait_for_disk(file);
    return next(file);
}

int fdatasync(int file) {
    NEXT(fdatasync);
    wait_for_disk(file);
    return next(file);
}
