package import AviaryWire

/// Why a server ends the connection of a client, or does not take it.
package enum ConnectionEnd: Hashable, Sendable {
    // In the order of things.
    /// The client has closed its session, or the session is over.
    case sessionOver
    /// The session goes on over another connection.
    case movedOn
    /// This server has another role from now on, which it reports itself.
    case roleChanged
    /// A test keeps the session away.
    case barred

    // Refused.
    case tooManyOfAddress(limit: Int)
    case tooMany(limit: Int)
    case tooManyOfTenant(String, limit: Int)
    /// There is no leader, or this one does not serve clients.
    case notServing
    /// Only clients that would read are served for now.
    case readOnly
    /// More handshakes come than `connection_throttle_*` lets through.
    case throttled
    /// The client has seen a later transaction than this server has.
    ///
    /// - Parameter isLost: there may be no such transaction any more; else this server lags.
    case clientAhead(seen: Zxid, last: Zxid, isLost: Bool)
    case noSessionInTime(milliseconds: Int64)
    /// The session is unknown, or has expired; its client is told.
    case unknownSession(SessionID)
    case wrongPassword(SessionID)

    // Cut off.
    case http
    case tls
    /// Of a request, in bytes.
    case lengthOutOfBounds(Int32, limit: Int)
    case malformed(WireError)
    case unknownRequest(Int32)
    case largeRequests(limit: Int)
    case authenticationFailed(scheme: ByteString)
    /// The client asks for something before it has said who it is.
    case notAuthenticated
    /// The client does not read what it is sent, or asks for too much at once.
    case unreadReplies(limit: Int)
}

/// A client connection that was refused or cut off.
package struct EndedConnection: Hashable, Sendable {
    package let remote: RemoteAddress
    /// `.none` if there was none yet.
    package let session: SessionID
    package let end: ConnectionEnd
}

extension ConnectionEnd {
    /// Whether nobody needs to be told: it is how connections end.
    var isOrdinary: Bool {
        switch self {
        case .sessionOver, .movedOn, .roleChanged, .barred: true
        // Reported as a failed login.
        case .authenticationFailed: true
        default: false
        }
    }

    /// Why a frame's length cannot be taken.
    ///
    /// - Parameter isFirst: nothing came before it on this connection, so that it may be no length.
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

    /// The type of a TLS record, and the first half of its version.
    private static let tlsHandshake: [UInt8] = [0x16, 0x03]
}
