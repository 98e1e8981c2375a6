// Stands in for the system's clocks and random numbers and for Dispatch's queues, so that nothing
// decides what a program does but the program. Linked only into what simulates.
#ifdef __linux__
#define _GNU_SOURCE
#include "CSeededProcess.h"
#include <dlfcn.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// MARK: Time

static int64_t now = 1000000000;

void aviary_set_time(int64_t nanoseconds) { now = nanoseconds; }

int clock_gettime(clockid_t clock, struct timespec *time) {
  (void)clock;
  time->tv_sec = now / 1000000000;
  time->tv_nsec = now % 1000000000;
  return 0;
}

// MARK: Chance

static uint64_t chance = 1;

void aviary_set_chance(uint64_t seed) { chance = seed; }

/// SplitMix64, which any seed will do for.
static uint64_t next_random(void) {
  uint64_t value = chance += 0x9e3779b97f4a7c15;
  value = (value ^ value >> 30) * 0xbf58476d1ce4e5b9;
  value = (value ^ value >> 27) * 0x94d049bb133111eb;
  return value ^ value >> 31;
}

/// Swift asks the kernel for random numbers in this way.
long syscall(long number, ...) {
  long arguments[6];
  va_list list;
  va_start(list, number);
  for (int index = 0; index < 6; index++) arguments[index] = va_arg(list, long);
  va_end(list);
  if (number == SYS_getrandom) {
    unsigned char *bytes = (unsigned char *)arguments[0];
    for (long index = 0; index < arguments[1]; index++) bytes[index] = next_random() >> 56;
    return arguments[1];
  }
  static long (*real)(long, ...);
  if (!real) *(void **)&real = dlsym(RTLD_NEXT, "syscall");
  return real(
      number, arguments[0], arguments[1], arguments[2], arguments[3], arguments[4], arguments[5]);
}

// MARK: Jobs

static void (*take_ready)(aviary_work, void *);
static void (*take_later)(aviary_work, void *, int64_t);

void aviary_take_jobs(
    void (*ready)(aviary_work, void *), void (*later)(aviary_work, void *, int64_t)) {
  take_ready = ready;
  take_later = later;
}

void dispatch_async_f(void *queue, void *context, aviary_work work) {
  (void)queue;
  if (!take_ready) abort();
  take_ready(work, context);
}

/// It would start a thread, though the queue gets no work.
void dispatch_queue_set_width(void *queue, long width) {
  (void)queue;
  (void)width;
}

/// The highest bit of a time says which of two clocks it is of; here they show the same.
void dispatch_after_f(uint64_t when, void *queue, void *context, aviary_work work) {
  (void)queue;
  if (!take_later) abort();
  take_later(work, context, when == UINT64_MAX ? INT64_MAX : (int64_t)(when & INT64_MAX));
}
#endif
