package import AviaryWire
import DequeModule
import NIOCore
package import Zab

/// A slot in the connection table, with a generation that detects reuse of the slot.
package struct ConnectionID: Hashable, Sendable {
    package let slot: UInt32
    let generation: UInt32
}

/// The core's state for one client connection.
struct Connection: Sendable {
    enum Phase: Sendable {
        /// The slot is free.
        case vacant
        /// The connection is gone, and the slot is reserved until its watches are removed.
        case departed
        /// No connect request has been received yet.
        case new
        /// The session is being created; frames that follow wait.
        case establishing
        case established
        /// A closeSession is in flight; later requests are ignored.
        case ending
        /// Nothing more is read. The connection is closed once its outbox has been sent.
        case closing
    }

    let id: ConnectionID
    let remote: RemoteAddress
    var phase: Phase
    var session = SessionID.none
    var timeoutMilliseconds: Int32 = 0
    /// The read-only flag for the connect response; nil if the client expects no such flag.
    var readOnlyByte: Bool?
    var identities: [Identity]
    /// Whether the connection uses TLS.
    var isEncrypted = false
    /// An in-process connection for a user whom the admin server has authorized.
    var isVisitor = false
    var dialect = Dialect.undecided
    var sasl: (any SASLExchange)?
    var kerberos = KerberosState.unused
    var flow = ConnectionFlow()
    /// When the client last renewed its session, in monotonic milliseconds.
    var heardAt: Int64 = 0
    /// When a write was last answered, in monotonic milliseconds.
    var writeAnsweredAt = Int64.min
    /// The moves of its session that were applied during the handshake. One is its own; with more,
    /// this connection may not be the session's latest.
    var moveCount = 0
    /// The ids of watched paths, including some whose watches have fired; see `WatchTable`.
    var watched: [UInt32] = []
    /// Stale ids are dropped when `watched` reaches this size.
    var watchedLimit = 64
    /// How far the next frame has been applied, if it is a long setWatches.
    var setWatchesCursor: SetWatchesCursor?
    var tenancy = TenantTable.Tenancy()
    var statistics = ConnectionStatistics()
    /// The load since the last `LoadReading`.
    var load = LoadCounts.newConnection
    /// Why this server is closing the connection, if it is.
    var end: ConnectionEnd?

    init(id: ConnectionID, remote: RemoteAddress, at now: Now) {
        self.id = id
        self.remote = remote
        phase = .new
        identities = [Identity(scheme: "ip", id: remote.host)]
        statistics.establishedAt = now.wallMilliseconds
    }

    /// The value of a free slot. It allocates nothing: small allocations made during a mass
    /// disconnect would fragment the memory being freed.
    static let vacant = Connection()

    private init() {
        id = ConnectionID(slot: 0, generation: 0)
        remote = RemoteAddress(host: "", port: 0)
        phase = .vacant
        identities = []
    }

    var exists: Bool { phase != .vacant && phase != .departed }

    /// Whether the client has sent a closeSession, and it has been answered.
    var hasClosedSession: Bool { phase == .ending && flow.waiting.isEmpty && flow.overdue.isEmpty }

    /// The timeout that every leader grants the session. A client may negotiate a longer one when it
    /// resumes, but a new leader knows only the one that was logged at the session's creation.
    func assuredTimeout(logged: Int32?) -> Int32 { min(timeoutMilliseconds, logged ?? .max) }

    /// Writes one reply frame and counts it.
    ///
    /// - Parameter byteCount: the number of bytes that `body` writes.
    @inline(__always)
    mutating func writeReply(
        _ xid: Int32, _ zxid: Zxid, error: ZooKeeperError? = nil, to reply: inout ByteBuffer,
        _ context: inout StepContext, arrivedAt: Int64? = nil, byteCount: Int = 0,
        body: (inout JuteFields) -> Void = { _ in }
    ) {
        let header = ReplyHeader(xid: xid, zxid: zxid, error: error?.rawValue ?? 0)
        if error != nil { load.errors += 1 }
        let start = reply.writerIndex
        reply.writeReply(header, byteCount: byteCount, body: body)
        countReply(zxid, bytes: reply.writerIndex - start, &context, arrivedAt: arrivedAt)
    }

    mutating func countReply(
        _ zxid: Zxid, bytes: Int, _ context: inout StepContext, arrivedAt: Int64? = nil
    ) {
        let latency =
            context.now.monotonicMilliseconds - (arrivedAt ?? context.now.monotonicMilliseconds)
        context.statistics.packetsSent += 1
        context.statistics.latency.add(latency)
        context.statistics.responseSizes.add(bytes)
        if bytes > context.statistics.maximumStandardResponseBytes, dialect != .keeper {
            context.statistics.maximumStandardResponseBytes = bytes
        }
        if context.settings.isLarge(byteCount: bytes), dialect != .keeper {
            context.statistics.largeResponses += 1
        }
        statistics.sent += 1
        statistics.lastZxid = zxid
        statistics.lastResponseAt = context.now.monotonicMilliseconds
        statistics.latency.add(latency)
    }

    /// Adds identities, which last as long as the connection.
    ///
    /// - Returns: false if the limit on the number or size of identities would be exceeded.
    @discardableResult
    mutating func add(_ added: [Identity], _ settings: ServerSettings) -> Bool {
        for identity in added where !identities.contains(identity) {
            let bytes = identities.reduce(identity.id.bytes.count) { $0 + $1.id.bytes.count }
            guard identities.count < settings.maximumIdentities,
                bytes <= settings.maximumIdentityBytes
            else { return false }
            identities.append(identity)
            if !flow.waiting.isEmpty { flow.submitted.predatesLogin = true }
        }
        return true
    }

    /// Whether the client must still authenticate before it may send requests
    /// (`enforce.auth.enabled`, `sessionRequireClientSASLAuth`).
    ///
    /// Source: AuthenticationHelper.enforceAuthentication, ZooKeeper 3.9.5.
    func lacksIdentity(in schemes: [ByteString]) -> Bool {
        !schemes.isEmpty && !isVisitor && !identities.contains { schemes.contains($0.scheme) }
    }

    /// Sends an unsolicited ping reply. The client's pings are queued behind its waiting request,
    /// and without a reply it would consider the server dead. Call only when the session has just
    /// been renewed, since the client takes the reply to mean that its session is alive.
    mutating func answerPingEarly(
        waitingSince: Int64, _ zxid: Zxid, to reply: inout ByteBuffer, _ context: inout StepContext
    ) {
        let silence =
            context.now.monotonicMilliseconds - max(waitingSince, statistics.lastResponseAt)
        guard phase == .established, silence >= timeoutMilliseconds / Self.keepAlivesPerTimeout
        else { return }
        writeReply(SpecialXid.ping, zxid, to: &reply, &context)
    }

    private static let keepAlivesPerTimeout: Int32 = 8

    func ended(_ end: ConnectionEnd) -> EndedConnection {
        EndedConnection(remote: remote, session: session, end: end)
    }
}

/// Where a client connects from.
package struct RemoteAddress: Hashable, Sendable {
    /// Numeric, without port: `127.0.0.1`, or IPv6 in Java's uncompressed form.
    package let host: ByteString
    package let port: Int

    package init(host: ByteString, port: Int) {
        self.host = host
        self.port = port
    }
}

/// The per-connection statistics that `cons` shows.
package struct ConnectionStatistics: Sendable {
    package var received = 0
    package var sent = 0
    package var establishedAt: Int64 = 0
    package var lastOperation: OpCode?
    package var lastCxid: Int32 = -1
    package var lastZxid = Zxid(-1)
    package var lastResponseAt: Int64 = 0
    package var latency = Summary()

    package init() {}
}

/// A summary of a closed connection.
package struct FormerConnection: Sendable {
    package let remote: RemoteAddress
    package let session: SessionID
    /// The number of requests received.
    package let received: Int
    /// Why this server closed the connection; nil if the client closed it.
    package let end: ConnectionEnd?

    init(_ connection: Connection) {
        remote = connection.remote
        session = connection.session
        received = connection.statistics.received
        end = connection.end
    }
}
