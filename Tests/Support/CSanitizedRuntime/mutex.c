// ThreadSanitizer does not see the slow paths of Swift's Mutex, which are in an uninstrumented library.
#include <stdint.h>
void __tsan_acquire(void *), __tsan_release(void *);
#define SWIFT __attribute__((swiftcall))
#define SELF __attribute__((swift_context))
#define LOCK "$s15Synchronization12_MutexHandleV9_lockSlowyys6UInt32VF"
#define UNLOCK "$s15Synchronization12_MutexHandleV11_unlockSlowyyF"
SWIFT void real_lock(uint32_t, SELF void *) __asm("__real_" LOCK);
SWIFT void real_unlock(SELF void *) __asm("__real_" UNLOCK);
SWIFT void lock(uint32_t, SELF void *) __asm("__wrap_" LOCK);
SWIFT void unlock(SELF void *) __asm("__wrap_" UNLOCK);
SWIFT void lock(uint32_t thread, SELF void *mutex) { real_lock(thread, mutex); __tsan_acquire(mutex); }
SWIFT void unlock(SELF void *mutex) { __tsan_release(mutex); real_unlock(mutex); }
