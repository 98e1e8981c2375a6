import Synchronization

/// Owns the security context of one login, and runs its steps on `KerberosThreads`.
final class GSSContext<State: Sendable>: Sendable {
    private let library: GSSLibrary
    private let threads: KerberosThreads
    /// The context's handle and the login's state. The state is nil after an error.
    private let stored: Mutex<(handle: GSSLibrary.Handle, state: State?)>

    init(_ state: State, _ library: GSSLibrary, on threads: KerberosThreads) {
        self.library = library
        self.threads = threads
        stored = Mutex((0, state))
    }

    deinit {
        let handle = stored.withLock { $0.handle }
        if handle != 0 { threads.release { [library] in library.release(context: handle) } }
    }

    /// - Parameters:
    ///   - body: sets the state to nil when the login is over, which frees the context.
    ///   - completion: called on a pool thread, or immediately if the pool's queue is full.
    func step<Value>(
        _ body:
            @escaping @Sendable (inout GSSLibrary.Handle, inout State?) throws(KerberosError) ->
            Value,
        then completion: @escaping @Sendable (Result<Value, KerberosError>) -> Void
    ) {
        let isQueued = threads.submit { [self] in
            var (handle, state) = stored.withLock { stored in
                defer { stored = (0, nil) }
                return stored
            }
            let result = Result { () throws(KerberosError) in try body(&handle, &state) }
            if case .success = result, state != nil {
                stored.withLock { $0 = (handle, state) }
            } else {
                library.release(context: handle)
            }
            completion(result)
        }
        if !isQueued { completion(.failure(.busy)) }
    }
}

/// The security layers of RFC 4752, section 3.3. ZooKeeper uses no security layer.
enum SecurityLayer {
    static let none: UInt8 = 1
    /// The layer's byte, and three bytes of buffer size.
    static let headerBytes = 4
}
