/// Where a request has waited.
package enum WaitCause: String, CaseIterable, Codable, Sendable {
    /// For its turn, for room among the outstanding writes, for memory, or for a login.
    case admission
    case tenantLimit
    /// Behind earlier requests of its connection.
    case earlierRequests
    /// For this server's transaction log.
    case disk
    /// For the other members, or for an election.
    case quorum
    /// For its client to read the replies.
    case socket

    init(_ pause: ConnectionFlow.Pause) {
        self =
            switch pause {
            case .turn, .login, .window, .memory: .admission
            case .rate: .tenantLimit
            case .backlog: .socket
            case .election, .stop: .quorum
            }
    }
}

/// A request's waiting time by cause, in milliseconds.
package struct Waits: Hashable, Codable, Sendable {
    private var admission: Int32 = 0
    private var tenantLimit: Int32 = 0
    private var earlierRequests: Int32 = 0
    private var disk: Int32 = 0
    private var quorum: Int32 = 0
    private var socket: Int32 = 0
    package private(set) var total: Int32 = 0

    package init() {}

    package subscript(cause: WaitCause) -> Int32 {
        switch cause {
        case .admission: admission
        case .tenantLimit: tenantLimit
        case .earlierRequests: earlierRequests
        case .disk: disk
        case .quorum: quorum
        case .socket: socket
        }
    }

    package var longest: WaitCause { WaitCause.allCases.max { self[$0] < self[$1] } ?? .admission }

    package func adding(_ milliseconds: Int64, for cause: WaitCause) -> Waits {
        let time = min(Int32(clamping: max(0, milliseconds)), .max - total)
        var sum = self
        sum.total += time
        switch cause {
        case .admission: sum.admission += time
        case .tenantLimit: sum.tenantLimit += time
        case .earlierRequests: sum.earlierRequests += time
        case .disk: sum.disk += time
        case .quorum: sum.quorum += time
        case .socket: sum.socket += time
        }
        return sum
    }
}
