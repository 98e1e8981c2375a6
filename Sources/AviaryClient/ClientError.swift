public import AviaryWire

/// Why a ``ZooKeeper`` operation failed, and whether it may have taken effect.
public struct ClientError: Error, Hashable, Sendable {
    /// The kind of failure.
    public enum Code: Hashable, Sendable {
        /// The server refused the request; nothing was changed.
        case refused(ZooKeeperError)
        /// The server returned an error code that this client does not know.
        case refusedWithUnknownCode(Int32)
        /// The connection was lost before the reply arrived.
        case connectionLost
        /// The request or the wait timed out.
        case timedOut
        /// The waiting task was cancelled.
        case cancelled
        /// The session has expired: its ephemeral nodes and watches are gone.
        case sessionExpired
        /// The session was closed by this client.
        case closed
        /// The server rejected the credentials.
        case authenticationFailed
        /// Too many requests are outstanding.
        case queueFull
        /// An argument is invalid; nothing was sent.
        case invalidArgument
        /// The server's reply is malformed.
        case protocolViolation
    }

    /// Whether the request had an effect.
    public enum Outcome: Hashable, Sendable {
        /// The request had no effect, and never will.
        case notDone
        /// A write was sent but no reply arrived. Read the node to find out whether the write was
        /// applied.
        case unknown
    }

    public let code: Code
    public let outcome: Outcome
    /// The name of the method that failed, such as "setData".
    public let operation: String?
    public let path: Path?
    /// For a multi, the index of the operation that failed.
    public let failedOperation: Int?
    /// An explanation that replaces the error code's generic one.
    package let detail: String?

    package init(
        _ code: Code, _ outcome: Outcome = .notDone, operation: String? = nil, path: Path? = nil,
        failedOperation: Int? = nil, detail: String? = nil
    ) {
        self.code = code
        self.outcome = outcome
        self.operation = operation
        self.path = path
        self.failedOperation = failedOperation
        self.detail = detail
    }

    /// The server's reason, if it refused.
    ///
    ///     do throws(ClientError) { … } catch where error.refusal == .noNode { … }
    ///
    /// Where other errors can be thrown too, an untyped `do` catches `any Error`: write
    /// `catch let error as ClientError where error.refusal == .noNode`.
    public var refusal: ZooKeeperError? {
        if case .refused(let reason) = code { reason } else { nil }
    }

    /// The ``operation`` of ``ZooKeeper/waitUntilConnected(timeout:)``.
    static let connectionWait = "waitUntilConnected"

    package var isFromConnectionWait: Bool { operation == Self.connectionWait }

    package init(serverCode: Int32, operation: String?, path: Path?, failedOperation: Int? = nil) {
        self.init(
            Code(serverCode: serverCode), operation: operation, path: path,
            failedOperation: failedOperation)
    }
}

extension ClientError.Code {
    init(serverCode: Int32) {
        switch ZooKeeperError(rawValue: serverCode) {
        case .sessionExpired: self = .sessionExpired
        case let reason?: self = .refused(reason)
        case nil: self = .refusedWithUnknownCode(serverCode)
        }
    }
}

extension ClientError: CustomStringConvertible {
    public var description: String { message }

    /// A description of the failure and its remedy.
    public var message: String {
        var text = operation ?? "the session"
        if let path { text += " \(path)" }
        if let failedOperation { text += " (operation \(failedOperation))" }
        text += ": \(cause)"
        if outcome == .unknown {
            text += "; it may or may not have been applied: read before you write again"
        }
        return text
    }

    /// The explanation, without the operation and path.
    package var cause: String { detail ?? explanation }

    private var explanation: String {
        switch code {
        case .refused(let reason): reason.explanation
        case .refusedWithUnknownCode(let code): "the server refused it with code \(code)"
        case .connectionLost: "the connection was lost; the client is reconnecting"
        case .timedOut: "no answer in the time given"
        case .cancelled: "cancelled"
        case .sessionExpired:
            "the session has expired, its ephemeral nodes are gone; begin a new one"
        case .closed: "the session was closed; begin a new one"
        case .authenticationFailed: "the server does not accept the credentials; correct them"
        case .queueFull:
            "too many requests are waiting; await some, or raise maximumOutstanding or "
                + "maximumQueuedBytes"
        case .invalidArgument: "an argument is invalid"
        case .protocolViolation: "the server's answer cannot be read; is it a ZooKeeper server?"
        }
    }
}

extension ZooKeeperError {
    /// The likely causes of `systemError`.
    package static let limitHint =
        "this tenant may have reached a limit on its connections, watches or ephemeral nodes, or the "
        + "tree a server's memory limit; `aviary doctor` and the servers' logs tell which"

    fileprivate var explanation: String {
        switch self {
        case .noNode: "there is no such node; for a create, there is no parent"
        case .nodeExists: "the node exists already"
        case .badVersion: "the version has changed; read again"
        case .notEmpty: "the node has children; delete them first"
        case .noAuth:
            "the node's ACL does not allow this client; does the connect string lack its chroot, or the client its login?"
        case .invalidACL: "the ACL is not valid, or needs an authenticated client"
        case .badArguments: "the path or another argument is not valid"
        case .noChildrenForEphemerals: "ephemeral nodes cannot have children"
        case .notReadOnly: "the server is read-only; wait for one that is not"
        case .quotaExceeded: "a quota is exceeded; delete something or raise it"
        case .noWatcher: "there is no such watch"
        case .unimplemented: "the server does not know this request, or has it switched off"
        case .reconfigDisabled: "the server has reconfigEnabled=false"
        case .newConfigNoQuorum: "no quorum of the new configuration is in contact; start it first"
        case .reconfigInProgress: "another reconfiguration is under way; try again"
        case .throttledOp: "the server is throttling; try again later"
        case .authFailed: "the server does not accept the credentials"
        case .sessionClosedRequireAuth: "the server requires clients to authenticate first"
        case .ephemeralOnLocalSession: "a local session cannot have ephemeral nodes"
        case .marshallingError: "the server could not read the request, or it is not allowed there"
        case .systemError: "the server refused it: \(self) (\(rawValue)); \(Self.limitHint)"
        default: "the server refused it: \(self) (\(rawValue))"
        }
    }
}
