package import AviaryWire

/// Why a server closes or refuses a client connection.
package enum ConnectionEnd: Hashable, Sendable {
    // Normal closes.
    /// The client closed its session, or the session expired.
    case sessionOver
    /// The session moved to another connection.
    case movedOn
    /// The server's role changed, and the connection could not be held.
    case roleChanged(HoldFailure)
    /// A test has blocked the session.
    case barred
    /// An administrator is moving clients to other members.
    case shed
    /// The server is draining.
    case stopping(lingers: Bool)

    /// This learner's link to the leader lags so far that the session could expire unnoticed.
    case leaderLagging(milliseconds: Int64)

    // Refused connections.
    case tooManyOfAddress(limit: Int)
    case tooMany(limit: Int)
    case tooManyOfTenant(String, limit: Int)
    /// The client has an identity that is in `blockedIdentities`.
    case blocked(Identity)
    /// There is no leader, or this server is a leader that does not serve clients.
    case notServing
    /// The server is read-only, and the client does not allow that.
    case readOnly
    /// The handshake rate exceeds the `connection_throttle_*` limits.
    case throttled
    /// Memory is too short for another connection.
    case outOfMemory
    /// The session was closed here for its watches, and there are still not this many bytes for them.
    case noRoomForWatches(SessionID, bytes: Int)
    /// The client has seen a later transaction than this server has.
    ///
    /// - Parameter isLost: true if the transaction may have been lost; false if this server is
    ///   merely lagging.
    case clientAhead(seen: Zxid, last: Zxid, isLost: Bool)
    case noSessionInTime(milliseconds: Int64)
    /// The session is unknown, or has expired; the client is notified.
    case unknownSession(SessionID)
    case wrongPassword(SessionID)

    // Protocol errors and exceeded limits.
    case http
    case tls
    /// A request's length, in bytes, is out of bounds.
    case lengthOutOfBounds(Int32, limit: Int)
    /// A multiRead in Keeper's dialect, which has its own size limit, is too long.
    case longMultiRead(Int32, limit: Int)
    case malformed(WireError)
    case unknownRequest(Int32)
    case largeRequests(limit: Int)
    case authenticationFailed(scheme: ByteString)
    /// The client sent a request before authenticating.
    case notAuthenticated
    /// The client buffers are full, and the client has left this many bytes unread.
    case unreadReplies(bytes: Int)
    /// The client buffers are full, and the client has stalled after this many bytes of a frame.
    case unfinishedRequest(bytes: Int)
    /// Memory is short, and the client's watches take this many bytes.
    case watchMemory(bytes: Int)
    /// Memory is nearly used up, and no connection holds more than these bytes.
    case memoryExhausted(bytes: Int)
}

/// A client connection that was refused or closed by the server.
package struct EndedConnection: Hashable, Sendable {
    package let remote: RemoteAddress
    /// The connection's session; `.none` if it had no session yet.
    package let session: SessionID
    package let end: ConnectionEnd
}

extension ConnectionEnd {
    /// Whether this is a normal close, which needs no report unless a change of leader disconnects a session.
    var isOrdinary: Bool {
        switch self {
        case .sessionOver, .movedOn, .roleChanged, .barred, .shed, .stopping: true
        // This close is reported separately, as a failed login.
        case .authenticationFailed: true
        default: false
        }
    }

    /// Whether the client must notice the close immediately. As long as it receives replies, it
    /// assumes that its session is alive.
    var discardsBacklog: Bool {
        switch self {
        case .sessionOver, .movedOn, .roleChanged, .barred, .shed, .leaderLagging, .unreadReplies,
            .watchMemory, .memoryExhausted:
            true
        default: false
        }
    }

    /// Whether the connection is reset, because an orderly close would keep its memory for seconds.
    var resets: Bool {
        switch self {
        case .watchMemory, .memoryExhausted: true
        default: false
        }
    }

    /// Classifies an invalid frame length.
    ///
    /// - Parameter isFirst: these are the connection's first bytes, so they may belong to another
    ///   protocol.
    static func length(_ length: Int32, isFirst: Bool, limit: Int) -> ConnectionEnd {
        if isFirst {
            let bytes = [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: length >> $0) }
            if httpBeginnings.contains(bytes) { return .http }
            if bytes.starts(with: tlsHandshake) { return .tls }
        }
        return .lengthOutOfBounds(length, limit: limit)
    }

    private static let httpBeginnings = [
        "GET ", "HEAD", "POST", "PUT ", "DELE", "OPTI", "PATC", "CONN", "PRI ",
    ].map { Array($0.utf8) }

    /// The first bytes of a TLS handshake: the record type and the major version.
    private static let tlsHandshake: [UInt8] = [0x16, 0x03]
}
