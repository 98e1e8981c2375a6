#define _GNU_SOURCE
#include "CFairLock.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <time.h>

// How long a waiter may be overtaken: about one turn of a busy client.
#define OVERTAKING_NANOSECONDS 500000
// A single request holds the lock for less than this, and sleeping costs more.
#define SPIN_NANOSECONDS 2000

struct aviary_lock {
    // The lock itself. Whichever thread finds it free gets it.
    pthread_mutex_t mutex;
    // Held by the longest waiting thread. The kernel hands a priority-inheriting mutex on in order of arrival.
    pthread_mutex_t queue;
    // From when that thread may not be overtaken; 0 if there is none.
    _Atomic int64_t deadline;
};

static void check(int error) {
    if (error != 0) abort();
}

static int64_t now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return (int64_t)time.tv_sec * 1000000000 + time.tv_nsec;
}

struct aviary_lock *aviary_lock_create(void) {
    struct aviary_lock *lock = calloc(1, sizeof *lock);
    if (!lock) abort();
    pthread_mutexattr_t ordered;
    check(pthread_mutexattr_init(&ordered));
    check(pthread_mutexattr_setprotocol(&ordered, PTHREAD_PRIO_INHERIT));
    check(pthread_mutex_init(&lock->mutex, NULL));
    check(pthread_mutex_init(&lock->queue, &ordered));
    check(pthread_mutexattr_destroy(&ordered));
    return lock;
}

void aviary_lock_destroy(struct aviary_lock *lock) {
    check(pthread_mutex_destroy(&lock->mutex));
    check(pthread_mutex_destroy(&lock->queue));
    free(lock);
}

static int try_acquire(struct aviary_lock *lock) {
    int64_t deadline = atomic_load_explicit(&lock->deadline, memory_order_relaxed);
    return (deadline == 0 || now() < deadline) && pthread_mutex_trylock(&lock->mutex) == 0;
}

void aviary_lock_acquire(struct aviary_lock *lock) {
    if (try_acquire(lock)) return;
    int64_t arrival = now();
    while (now() < arrival + SPIN_NANOSECONDS) {
        if (try_acquire(lock)) return;
    }
    check(pthread_mutex_lock(&lock->queue));
    atomic_store_explicit(&lock->deadline, arrival + OVERTAKING_NANOSECONDS, memory_order_relaxed);
    check(pthread_mutex_lock(&lock->mutex));
    atomic_store_explicit(&lock->deadline, 0, memory_order_relaxed);
    check(pthread_mutex_unlock(&lock->queue));
}

void aviary_lock_release(struct aviary_lock *lock) { check(pthread_mutex_unlock(&lock->mutex)); }
