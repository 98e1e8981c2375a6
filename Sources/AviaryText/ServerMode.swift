/// A server's role, as `srvr` and `mntr` name it.
package enum ServerMode: String, Sendable, CustomStringConvertible {
    case standalone, leader, follower, observer, looking
    case readOnly = "read-only"

    package var description: String { rawValue }
    package var isLearner: Bool { self == .follower || self == .observer }
    package var hasQuorum: Bool { self != .looking && self != .readOnly }
}
