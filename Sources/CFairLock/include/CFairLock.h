#ifndef AVIARY_CFAIRLOCK_H
#define AVIARY_CFAIRLOCK_H

/// A mutex with eventual fairness. See `FairLock` in AviaryServer.
struct aviary_lock;

struct aviary_lock *aviary_lock_create(void) __attribute__((returns_nonnull));
void aviary_lock_destroy(struct aviary_lock *lock);
void aviary_lock_acquire(struct aviary_lock *lock);
void aviary_lock_release(struct aviary_lock *lock);

#endif
