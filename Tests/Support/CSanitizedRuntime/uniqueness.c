// Copy-on-write mutates in place only after other threads have released their copies. ThreadSanitizer does not see
// that order, because reference counts change in an uninstrumented library.
#include <stdbool.h>
#include <stdint.h>
void __tsan_acquire(void *), __tsan_release(void *);
void __real_swift_release(void *), __wrap_swift_release(void *);
void __real_swift_release_n(void *, uint32_t), __wrap_swift_release_n(void *, uint32_t);
bool __real_swift_isUniquelyReferenced_nonNull_native(void *), __wrap_swift_isUniquelyReferenced_nonNull_native(void *);

static void announce_release(void *object) {
    // The runtime takes zero and negative values for no object.
    if ((intptr_t)object > 0) __tsan_release(object);
}

void __wrap_swift_release(void *object) {
    announce_release(object);
    __real_swift_release(object);
}

void __wrap_swift_release_n(void *object, uint32_t count) {
    announce_release(object);
    __real_swift_release_n(object, count);
}

bool __wrap_swift_isUniquelyReferenced_nonNull_native(void *object) {
    bool is_unique = __real_swift_isUniquelyReferenced_nonNull_native(object);
    if (is_unique) __tsan_acquire(object);
    return is_unique;
}
