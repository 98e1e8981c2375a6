import CFairLock

/// Protects a value that threads contend for on the path of a request.
///
/// Swift's `Mutex` hands the lock to a sleeping thread at each release, so busy threads form a convoy.
/// A plain `pthread_mutex` lets a running thread overtake sleeping ones, but without limit. Here a
/// waiter can be overtaken for half a millisecond, and is then next.
///
/// The conformance is unchecked because the compiler does not know that `lock` guards `value`.
@safe
final class FairLock<Value: ~Copyable>: @unchecked Sendable {
    private let lock: OpaquePointer
    /// A stored property would add an exclusivity check to each access.
    private let value: UnsafeMutablePointer<Value>

    init(_ initial: consuming sending Value) {
        unsafe lock = aviary_lock_create()
        unsafe value = .allocate(capacity: 1)
        unsafe value.initialize(to: initial)
    }

    deinit {
        unsafe value.deinitialize(count: 1)
        unsafe value.deallocate()
        unsafe aviary_lock_destroy(lock)
    }

    @inline(__always)
    func withLock<Result>(_ body: (inout Value) -> Result) -> Result {
        unsafe aviary_lock_acquire(lock)
        defer { unsafe aviary_lock_release(lock) }
        return unsafe body(&value.pointee)
    }
}
