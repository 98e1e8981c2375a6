/// Why a connection did not outlast a change of leader. The raw values are the keys of a metric.
package enum HoldFailure: String, Hashable, Sendable, CaseIterable {
    case noLeader = "no_leader"
    case sessionTimeout = "session_timeout"
    case diskFailed = "disk_failed"
    case unsupported
    case snapshot
    case readOnly = "read_only"
    case connecting
    case silentClient = "silent_client"
    case login
    case localSession = "local_session"
    case extensions
    case notServing = "not_serving"
    case sessionGone = "session_gone"
    case masterLost = "master_lost"

    package var explanation: String {
        switch self {
        case .noLeader: "no leader was found in time"
        case .sessionTimeout: "its session timeout is too short to wait longer"
        case .diskFailed: "this member's disk has failed or is far behind"
        case .unsupported: "a member runs Apache, or has holdConnections=false"
        case .snapshot: "this member has to replace its tree"
        case .readOnly: "read-only mode has begun or ended"
        case .connecting: "it was still connecting"
        case .silentClient: "it had been silent for two thirds of its session timeout"
        case .login: "it logged in while it had requests in flight"
        case .localSession: "its local session had requests in flight"
        case .extensions: "the new leader lacks Keeper's extensions"
        case .notServing: "this member leads now, and has leaderServes=no"
        case .masterLost: "this observer lost its next master too, before the session was confirmed"
        case .sessionGone: "its session has ended or moved"
        }
    }
}
