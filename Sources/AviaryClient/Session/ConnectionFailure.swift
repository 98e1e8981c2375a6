/// Why an attempt to connect led to no session.
package enum ConnectionFailure: Error, Hashable {
    case unknownName
    case refused
    /// The network's reason, in the system's words.
    case unreachable(String)
    case silent
    /// TLS has failed; why reads on from the server's name.
    case insecure(String)
    /// The server took the connection and closed it again.
    case closed
    case unreadable
    /// The Kerberos library has failed.
    case kerberos(service: String, reason: String)
    /// The KDC has not answered in time.
    case noTicket(service: String)

    /// Whether there is nothing to wait for but a server that is started, another name, or other credentials.
    var isFinal: Bool {
        switch self {
        case .unknownName, .refused, .insecure, .kerberos: true
        case .unreachable, .silent, .closed, .unreadable, .noTicket: false
        }
    }
}

extension ConnectionFailure: CustomStringConvertible {
    /// Follows the server's name.
    package var description: String {
        switch self {
        case .unknownName: "has no address: the name is unknown"
        case .refused: "refuses connections: nothing listens there"
        case .unreachable(let reason): "cannot be reached: \(reason)"
        case .silent: "does not answer"
        case .insecure(let reason): reason
        case .closed:
            "closes connections: it has no quorum, takes no more clients, or speaks TLS where we do not"
        case .unreadable: "does not answer as a ZooKeeper server does"
        case .kerberos(let service, let reason):
            "cannot be logged in to with Kerberos, as service \(service): \(reason)"
        case .noTicket(let service): "needs a ticket for \(service), and the KDC does not answer"
        }
    }
}
