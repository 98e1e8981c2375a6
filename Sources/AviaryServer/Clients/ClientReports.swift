import AviaryConfiguration
import AviaryCore
import AviarySystem
import AviaryWire
import Logging

/// Logs refused, closed and lost client connections. Each kind of message is limited to a few lines
/// a minute, followed by a count of the suppressed lines.
struct ClientReports {
    private struct Kind {
        let level: Logger.Level
        var pace = NoticePace()
    }

    private var kinds: [String: Kind] = [:]
    /// The TLS client port; nil if there is none.
    private let secureClientPort: Int?
    private static let expiry = "session expired"

    init(secureClientPort: Int? = nil) {
        self.secureClientPort = secureClientPort
    }

    /// - Parameter time: monotonic milliseconds.
    mutating func log(_ ended: EndedConnection, to logger: Logger, at time: Int64) {
        var level = ended.end.level
        let kind = ended.end.kind
        guard logger.logLevel <= level else { return }
        if !admits(kind, level, at: time, logger) { level = .debug }
        guard logger.logLevel <= level else { return }
        var metadata: Logger.Metadata = ["remote": "\(ended.remote.text)"]
        if ended.session != .none { metadata["session"] = "\(ended.session)" }
        var message = ended.end.message(to: ended.remote)
        if ended.end == .tls {
            message +=
                secureClientPort.map {
                    "; TLS is on port \($0), and here with client.portUnification=true"
                }
                ?? "; for a port with TLS set secureClientPort"
        }
        logger.log(level: level, "\(message)", metadata: metadata)
    }

    /// Logs a failure that the network layer detected, and the core did not.
    mutating func log(
        _ kind: String, _ message: String, of remote: RemoteAddress, to logger: Logger,
        at time: Int64
    ) {
        let level: Logger.Level = admits(kind, .warning, at: time, logger) ? .warning : .debug
        logger.log(level: level, "\(message)", metadata: ["remote": "\(remote.text)"])
    }

    mutating func logExpiry(
        of session: SessionID, timeoutMilliseconds: Int32, to logger: Logger, at time: Int64
    ) {
        guard logger.logLevel <= .info else { return }
        let level: Logger.Level = admits(Self.expiry, .info, at: time, logger) ? .info : .debug
        logger.log(
            level: level,
            "Expiring session \(session), timeout of \(timeoutMilliseconds)ms exceeded")
    }

    private mutating func admits(
        _ kind: String, _ level: Logger.Level, at time: Int64, _ logger: Logger
    ) -> Bool {
        logHeldBack(kind, to: logger, at: time)
        return kinds[kind, default: Kind(level: level)].pace.admits(at: time)
    }

    /// Logs how many messages were suppressed in past minutes. Call periodically.
    mutating func logHeldBack(to logger: Logger, at time: Int64) {
        for kind in kinds.keys.sorted() { logHeldBack(kind, to: logger, at: time) }
    }

    private mutating func logHeldBack(_ kind: String, to logger: Logger, at time: Int64) {
        guard let level = kinds[kind]?.level,
            let count = kinds[kind]?.pace.takeHeldBack(at: time), count > 0
        else { return }
        logger.log(level: level, "\(count) similar messages suppressed in that minute: \(kind)")
    }
}

extension RemoteAddress {
    /// `host:port`, with an IPv6 address in brackets.
    package var text: String { PeerAddress.Endpoint("\(host)", Int(port)).description }
}

extension ConnectionEnd {
    fileprivate var level: Logger.Level {
        switch self {
        case .sessionOver, .movedOn, .barred, .shed, .stopping: .debug
        case .roleChanged, .notServing, .readOnly, .unknownSession,
            .clientAhead(_, _, isLost: false):
            .info
        case .blocked, .notAuthenticated: .notice
        default: unknownWord == nil ? .warning : .notice
        }
    }

    /// Four letters read as a length of more than 1.5 GB.
    private var unknownWord: String? {
        guard case .lengthOutOfBounds(let length, _) = self else { return nil }
        let bytes = [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: length >> $0) }
        let isWord = bytes.allSatisfy((UInt8(ascii: "a")...UInt8(ascii: "z")).contains)
        return isWord ? String(decoding: bytes, as: UTF8.self) : nil
    }

    /// A short label without per-client details.
    var kind: String {
        switch self {
        case .sessionOver: "session closed"
        case .movedOn: "session moved"
        case .roleChanged(let reason): "server's role changed (\(reason.rawValue))"
        case .barred: "barred"
        case .shed: "shed"
        case .stopping: "server is stopping"
        case .leaderLagging: "link to the leader lags"
        case .tooManyOfAddress: "too many connections from an address"
        case .tooMany: "too many connections"
        case .tooManyOfTenant: "too many connections of a tenant"
        case .blocked: "blocked identity"
        case .notServing: "not serving"
        case .readOnly: "read-only"
        case .throttled: "throttled"
        case .clientAhead(_, _, let isLost): isLost ? "client ahead" : "server behind"
        case .noSessionInTime: "handshake timeout"
        case .unknownSession: "unknown session"
        case .wrongPassword: "wrong session password"
        case .http: "HTTP"
        case .tls: "TLS"
        case .lengthOutOfBounds, .longMultiRead:
            unknownWord == nil ? "len error" : "unknown four letter word"
        case .malformed: "malformed request"
        case .unknownRequest: "unknown request type"
        case .largeRequests: "too many large requests"
        case .authenticationFailed: "authentication failed"
        case .notAuthenticated: "not authenticated"
        case .unreadReplies, .unfinishedRequest: "client buffers are full"
        case .watchMemory: "too many watches"
        case .noRoomForWatches: "no room for watches"
        case .memoryExhausted: "memory exhausted"
        case .outOfMemory: "out of memory"
        }
    }

    /// A log message with the cause and the remedy. Some messages start with ZooKeeper's wording,
    /// since people search for that wording.
    fileprivate func message(to remote: RemoteAddress) -> String {
        switch self {
        case .sessionOver, .movedOn, .barred, .shed, .stopping: kind
        case .roleChanged(let reason):
            "closed a client's connection instead of holding it: \(reason.explanation) (\(reason.rawValue))"
        case .leaderLagging(let milliseconds):
            "closed a client's connection before its session can expire: the link to the leader lags by "
                + "\(milliseconds) ms; the client may use another server"
        case .tooManyOfAddress(let limit):
            "Too many connections from \(remote.host) - max is \(limit); if its programs need more, raise "
                + "maxClientCnxns"
        case .tooMany(let limit):
            "Too many connections - max is \(limit); raise maxCnxns if it is set, else the limit of open "
                + "files (ulimit -n)"
        case .tooManyOfTenant(let name, let limit):
            "refused a new session: tenant.\(name).connections is \(limit)"
        case .blocked(let identity):
            "closed a client's connection: \(identity.redactedText) is in blockedIdentities"
        case .notServing:
            "refused a client: ZooKeeperServer not running, as there is no leader yet, or "
                + "leaderServes=no keeps clients from it"
        case .readOnly:
            "refused a client that may write: without a leader this server is read-only"
        case .throttled:
            "refused a client, which will try again: more connect at once than the "
                + "connection_throttle_ keys allow"
        case .clientAhead, .noSessionInTime, .unknownSession, .wrongPassword: sessionMessage
        case .http, .tls, .lengthOutOfBounds, .longMultiRead, .malformed, .unknownRequest:
            unknownWord.map {
                "closed a connection: \($0) is not a four letter word of this server"
            } ?? protocolMessage
        case .largeRequests(let limit):
            "closed a client's connection: large requests in flight would exceed "
                + "largeRequestMaxBytes=\(limit)"
        case .authenticationFailed(let scheme): "Authentication failed for scheme: \(scheme)"
        case .notAuthenticated:
            "closed a client's connection: it sent a request before it authenticated, which "
                + "enforce.auth.enabled or sessionRequireClientSASLAuth demands"
        case .watchMemory(let bytes):
            "closed a client's connection: memory is short, and its watches take \(bytes) bytes; "
                + "check it for a watch leak, or raise the memory limit"
        case .noRoomForWatches(let session, let bytes):
            "refused to resume session \(session): memory is short, and its watches need \(bytes) bytes; "
                + "it will expire unless they fit on some member"
        case .memoryExhausted(let bytes):
            "closed a client's connection: memory is short, and with \(bytes) bytes it is among the largest; "
                + "raise the memory limit, or spread the clients over more members"
        case .outOfMemory:
            "refused a client: memory is short; aviary doctor shows what holds it"
        case .unfinishedRequest(let bytes):
            "closed a client's connection: client buffers are full, and it has stalled after \(bytes) bytes of a request"
        case .unreadReplies(let bytes):
            "closed a client's connection: client buffers are full, and \(bytes) bytes wait for it to read them; "
                + "it should read faster, or ask for less at once"
        }
    }

    private var sessionMessage: String {
        switch self {
        case .clientAhead(let seen, let last, isLost: true):
            "refused a client that has seen later transactions than this server has (\(seen), here "
                + "\(last)): was data lost or restored?"
        case .clientAhead(let seen, let last, isLost: false):
            "refused a client for now: it has seen zxid \(seen), and our last zxid is \(last)"
        case .noSessionInTime(let milliseconds):
            "closed a connection: no session handshake within \(milliseconds) ms "
                + "(nio.sessionlessCnxnTimeout)"
        case .unknownSession(let id): "Invalid session \(id), probably expired"
        case .wrongPassword(let id): "Incorrect password for session \(id)"
        default: kind
        }
    }

    private var protocolMessage: String {
        switch self {
        case .http:
            "closed a connection: this looks like HTTP, and the client port takes ZooKeeper's protocol only"
        case .tls:
            "closed a connection: this looks like TLS, and the client port accepts only plaintext"
        case .lengthOutOfBounds(let length, let limit) where length > limit:
            "Len error \(length): the request is longer than jute.maxbuffer=\(limit); raise it on all "
                + "servers and clients, or write less at once"
        case .lengthOutOfBounds(let length, _):
            "Len error \(length): this is not ZooKeeper's protocol"
        case .longMultiRead(let length, let limit):
            "Len error \(length): a multiRead request may have \(limit) bytes; read fewer nodes at once, "
                + "in ClickHouse with max_block_size"
        case .malformed(let error):
            "closed a client's connection: malformed request (\(error.words))"
        case .unknownRequest(let type):
            "closed a client's connection: unknown request type \(type)"
        default: kind
        }
    }
}

extension NoticePace {
    /// The log level for a message that a remote peer can trigger: `warning` for the first few
    /// messages of a minute, and `debug` for the rest.
    mutating func level() -> Logger.Level {
        admits(at: Clock.now.monotonicMilliseconds) ? .warning : .debug
    }
}
