public import AviaryClient

/// Options of locks, semaphores and leaders.
public struct LockOptions: Sendable {
    /// How a running body is affected when its session's connection is lost.
    public enum Suspension: Sendable {
        /// The body continues as long as the lock can be confirmed in time, across reconnects.
        case `continue`
        /// The body is cancelled, as with Curator's latch: the lock is lost whenever a server
        /// restarts.
        case cancel
    }

    /// How missing parents of the lock's nodes are created.
    public var parents: Parents
    public var whenSuspended: Suspension
    /// This client's description, which other clients can read; nil for the host's name and the
    /// process id.
    public var data: String?
    /// The ACL of the lock's nodes, and of the parents that the lock creates.
    public var acl: [ACL]

    public init(
        parents: Parents = .container, whenSuspended: Suspension = .continue, data: String? = nil,
        acl: [ACL] = ACL.clientDefault
    ) {
        self.parents = parents
        self.whenSuspended = whenSuspended
        self.data = data
        self.acl = acl
    }
}

/// The node naming scheme, which determines the clients that a lock is compatible with.
///
/// With any layout, a lock also waits for nodes that were named by the other layouts.
public enum LockLayout: Sendable {
    /// Compatible with Curator, go-zookeeper, ZooKeeper's own C lock, and kazoo (with a one-line
    /// subclass).
    case curator
    /// Compatible with kazoo and go-zookeeper.
    case kazoo
    /// Creates two nodes, and so is compatible with all the clients of the other layouts,
    /// unmodified. Curator and kazoo still do not exclude each other.
    case both
}
