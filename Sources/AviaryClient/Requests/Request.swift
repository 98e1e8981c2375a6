public import AviaryWire

/// A request and the decoder for its reply: `zk.submit(.getData("/a"))`.
public struct Request<Reply: Sendable>: Sendable {
    package let operation: Operation
    /// Whether the path bypasses the chroot.
    let isAbsolute: Bool
    /// A server error code that counts as a normal reply; 0 for none.
    let expectedError: Int32
    /// The watch that the request sets.
    let watch: WatchRegistration?
    let decode: @Sendable (inout JuteReader, ReplyContext) throws(WireError) -> Reply
    /// Validates a decoded reply.
    var complaint: (@Sendable (Reply) -> ReplyComplaint?)?
    /// Whether the watch keeps a node's first event, and so its zxid, when it coalesces consecutive
    /// data changes. Otherwise only the last zxid is kept.
    package var keepsFirstZxid = false
    package var pacing = Pacing.ordinary

    init(
        _ operation: Operation, isAbsolute: Bool = false, expectedError: ZooKeeperError? = nil,
        watch: WatchRegistration? = nil,
        decode: @escaping @Sendable (inout JuteReader, ReplyContext) throws(WireError) -> Reply
    ) {
        self.operation = operation
        self.isAbsolute = isAbsolute
        self.expectedError = expectedError?.rawValue ?? 0
        self.watch = watch
        self.decode = decode
    }
}

/// Why a decoded reply counts as a failure.
enum ReplyComplaint: Hashable, Sendable {
    case unreadable
    /// An operation of a multi failed, which fails the whole multi.
    case refused(index: Int, code: Int32)
}

/// The context needed to decode a reply.
struct ReplyContext {
    /// The reply's error code: 0, or the error that the request expects.
    var error: Int32
    var zxid: Zxid
    var sentAt: ContinuousClock.Instant
    var chroot: Path?
    /// The watch that the request sets, if any.
    var watch: Watch?

    func requiredWatch() -> Watch {
        guard let watch else { preconditionFailure("a request with a watch flag has a watch") }
        return watch
    }
}

/// The watch that a request sets if it succeeds.
package enum WatchRegistration: Hashable, Sendable {
    /// A data watch if the node exists, otherwise a watch for its creation.
    case exists
    case data
    case children
    case persistent
    case recursive
}

/// A node that was created.
public struct CreatedNode: Hashable, Sendable {
    /// The node's path, including the suffix if it is sequential.
    public var path: Path
    public var stat: Stat
    /// When the request that created or found the node was sent, or slightly earlier. The session
    /// was alive at that time, and cannot expire until one session timeout later.
    public let sentAt: ContinuousClock.Instant
}

/// A node's data and stat.
public struct NodeData: Hashable, Sendable {
    public var data: [UInt8]
    /// Whether the data is null, which is not the same as empty.
    public var isNull: Bool
    public var stat: Stat

    /// The data decoded as UTF-8; invalid sequences become U+FFFD.
    public var text: String { String(decoding: data, as: UTF8.self) }

    init(_ reply: DataReply) {
        data = reply.data ?? []
        isNull = reply.data == nil
        stat = reply.stat
    }
}

/// The unordered names of a node's children, and the node's stat.
public struct NodeChildren: Hashable, Sendable {
    public var names: [String]
    public var stat: Stat
}

/// A node's ACL and stat.
public struct NodeACL: Hashable, Sendable {
    public var acl: [ACL]
    public var stat: Stat
}

/// A value and a watch that was set atomically with the read, so that no change is missed.
public struct Watched<Value: Sendable>: Sendable {
    public let value: Value
    public let watch: Watch
}
