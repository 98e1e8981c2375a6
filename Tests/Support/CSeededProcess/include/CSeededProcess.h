#ifndef AVIARY_SEEDED_PROCESS_H
#define AVIARY_SEEDED_PROCESS_H

#include <stdint.h>

typedef void (*aviary_work)(void *context);

/// Nanoseconds that all clocks show from here on. They stand still otherwise.
void aviary_set_time(int64_t nanoseconds);

/// The random numbers that the system gives from here on follow from this.
void aviary_set_chance(uint64_t seed);

/// From here on, the jobs of Swift's tasks come here, in place of threads that run them: those that are
/// ready, and those that are due when the clocks show so many nanoseconds.
void aviary_take_jobs(
    void (*ready)(aviary_work work, void *context),
    void (*later)(aviary_work work, void *context, int64_t due));

#endif
