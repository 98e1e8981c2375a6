/// The state of a session.
public enum SessionState: Hashable, Sendable {
    /// The session has not been established yet.
    case connecting
    /// The client is connected to a server.
    case connected
    /// The connection was lost and the client is reconnecting. The session may or may not have
    /// expired, so a lock holder or leader must rely on its last ``HeldNode/confirm(after:)``.
    case suspended
    /// The client is connected to a server that has no quorum and serves only reads. Occurs only if
    /// ``ClientConfiguration/allowsReadOnly`` is set.
    case readOnly
    /// The client has reconnected. `sameSession` is false only if the previous session was on a
    /// read-only server.
    case reconnected(sameSession: Bool)
    /// The session has expired, and its ephemeral nodes and watches are gone. Either a server
    /// reported it, or the client was disconnected for longer than the session can survive.
    case expired
    /// ``ZooKeeper/close()`` was called, or the task of ``ZooKeeper/run()`` was cancelled.
    case closed
    /// The ensemble rejected the credentials, which ends the session for this client.
    case authenticationFailed

    /// Whether the client is connected to a server.
    public var isConnected: Bool {
        switch self {
        case .connected, .reconnected, .readOnly: true
        case .connecting, .suspended, .expired, .closed, .authenticationFailed: false
        }
    }

    /// Whether no other state follows.
    public var isFinal: Bool {
        switch self {
        case .expired, .closed, .authenticationFailed: true
        case .connecting, .connected, .reconnected, .readOnly, .suspended: false
        }
    }
}
