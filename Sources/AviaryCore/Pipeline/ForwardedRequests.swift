import AviaryWire
import DequeModule
import NIOCore
import Zab

/// The requests that a learner has forwarded to its leader and that are still pending, in order.
///
/// The leader answers a write by committing it, so the requester is found by session and cxid.
/// Source: CommitProcessor and FollowerZooKeeperServer.pendingSyncs, ZooKeeper 3.9.5.
struct ForwardedRequests: ~Copyable, Sendable {
    struct Write: Sendable {
        let session: SessionID
        /// The client's xid; 0 for a createSession.
        let cxid: Int32
        let request: OpCode
        /// See `WriteBody.requestedCodes`.
        let requestedCodes: [Int: OpCode]?
        /// The requester's connection; nil for the upgrade of a local session, which has no reply.
        let connection: ConnectionID?
        let arrivedAt: Int64
    }

    /// A client of this server, or an observer that uses this server as its observer master.
    enum Requester: Sendable {
        case client(ConnectionID)
        case observer(LinkID)
    }

    /// Who is waiting for the answer to a sync.
    enum Sync: Sendable {
        case client(InFlight.Barrier)
        case observer(LinkID)
        /// All held connections.
        case holder
        /// Continuous backups.
        case feed
    }

    struct Revalidation: Sendable {
        let session: SessionID
        let requester: Requester
    }

    /// The latest requests, until `ServerCore.endRun` sends them.
    var unsent = RequestRun()
    private var writes = Backlog<Write>()
    var syncs = Backlog<Sync>()
    private var revalidations: Deque<Revalidation> = []
    /// Sessions that observers reported as active, for the next reply to the leader's ping.
    var touched: [SessionID: SessionTouch] = [:]
    /// The connection or observer that last resumed each session through this server. It is tracked
    /// here because the leader cannot distinguish this server from its observers.
    var owners: [SessionID: Requester] = [:]

    var count: Int { writes.count + syncs.count }

    mutating func add(_ write: Write) { writes.append(write) }

    mutating func add(_ revalidation: Revalidation) { revalidations.append(revalidation) }

    /// Removes and returns the oldest write if it is the one that produced this transaction.
    mutating func claim(_ header: TxnHeader) -> Write? {
        writes.popFirst { $0.session == header.session && $0.cxid == header.cxid }
    }

    func hasMoved(_ session: SessionID, from link: LinkID) -> Bool {
        switch owners[session] {
        case .client: true
        case .observer(let owner): owner != link
        case nil: false
        }
    }

    /// The sessions that were active on this server and on its observers.
    mutating func takeTouched(with own: [SessionTouch]) -> [SessionTouch] {
        if touched.isEmpty { return own }
        for touch in own { touched[touch.session] = touch }
        defer { touched.removeAll(keepingCapacity: true) }
        return touched.values.sorted { $0.session < $1.session }
    }

    /// Removes the oldest pending revalidation of a session, and returns its requester.
    mutating func takeRevalidation(of session: SessionID) -> Requester? {
        guard let index = revalidations.firstIndex(where: { $0.session == session }) else {
            return nil
        }
        return revalidations.remove(at: index).requester
    }
}

extension InFlight.Caller {
    /// The caller of a transaction that this learner forwarded.
    init(_ write: ForwardedRequests.Write) {
        self.init(
            request: write.request, xid: write.cxid, connection: write.connection,
            arrivedAt: write.arrivedAt)
    }
}

extension RequestRun.Header {
    /// The op code that the client sent; nil if it is unknown.
    var opCode: OpCode? {
        type == ForwardedRequest.extendedMultiType ? .multi : OpCode(rawValue: type)
    }
}

extension ForwardedRequest {
    init(syncing session: SessionID, cxid: Int32 = 0) {
        var body = ByteBuffer()
        body.writeJute(Path.root.bytes)
        self.init(own: .sync, session: session, cxid: cxid, body: body)
    }

    init(creating session: SessionID, timeoutMilliseconds: Int32) {
        let body = ByteBuffer(integer: timeoutMilliseconds)
        self.init(own: .createSession, session: session, cxid: 0, body: body)
    }

    /// A request that the server itself originates.
    init(own code: OpCode, session: SessionID, cxid: Int32, body: ByteBuffer = ByteBuffer()) {
        self.init(
            RequestRun.Header(session: session, cxid: cxid, type: code.rawValue, identities: nil),
            body: body.readableBytesSpan)
    }
}
