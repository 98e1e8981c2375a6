/// Why a connection attempt failed.
package enum ConnectionFailure: Error, Hashable {
    case unknownName
    case refused
    /// A network error, with the system's message.
    case unreachable(String)
    case silent
    /// A TLS failure. The text continues a sentence that starts with the server's name.
    /// `isLogin` means that the server has refused our certificate.
    case insecure(String, isLogin: Bool)
    /// The server accepted the connection and then closed it.
    case closed
    case unreadable
    /// The Kerberos library has failed.
    case kerberos(service: String, reason: String)
    /// The KDC has not answered in time.
    case noTicket(service: String, note: String = "")

    /// Whether retrying is futile until a server is started, or the host name or credentials are
    /// corrected.
    var isFinal: Bool {
        switch self {
        case .unknownName, .refused, .insecure, .kerberos: true
        case .unreachable, .silent, .closed, .unreadable, .noTicket: false
        }
    }
}

extension ConnectionFailure: CustomStringConvertible {
    /// A description that continues a sentence starting with the server's name.
    package var description: String {
        switch self {
        case .unknownName: "has no address: the name is unknown"
        case .refused: "refuses connections: nothing listens there"
        case .unreachable(let reason): "cannot be reached: \(reason)"
        case .silent: "does not answer"
        case .insecure(let reason, _): reason
        case .closed:
            "closes connections: it has no quorum, is at its connection limit, or the TLS settings do not match"
        case .unreadable: "does not answer as a ZooKeeper server does"
        case .kerberos(let service, let reason):
            "cannot be logged in to with Kerberos, as service \(service): \(reason)"
        case .noTicket(let service, let note):
            "needs a ticket for \(service), and the KDC does not answer\(note)"
        }
    }
}
