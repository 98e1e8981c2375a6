// Resuming a continuation releases its task. If that happens before the task suspends, the runtime continues at once,
// and omits the acquire. The runtime does not return here, so a resume just after this acquire is still missed.
void __tsan_acquire(void *);
#define ASYNC __attribute__((swiftasynccall))
__attribute__((swiftcall)) void *swift_task_getCurrent(void);
ASYNC void __real_swift_continuation_await(void *), __wrap_swift_continuation_await(void *);

ASYNC void __wrap_swift_continuation_await(void *continuation) {
    __tsan_acquire(swift_task_getCurrent());
    return __real_swift_continuation_await(continuation);
}
