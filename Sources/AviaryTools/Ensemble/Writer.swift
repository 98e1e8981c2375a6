import AviaryClient
import Zab

/// A server that commits writes on its own authority: a leader, or a standalone server.
struct Writer: Sendable {
    enum Role: Sendable {
        case standalone
        /// With the leader's members; nil if they could not be read.
        case leader(MemberLocator?)
    }

    let host: Host
    let role: Role

    var hasUnknownMembers: Bool { if case .leader(nil) = role { true } else { false } }

    /// Whether the two servers belong to one ensemble, which is then split. They count as rivals
    /// unless the member lists show that they are unrelated.
    func isRival(of other: Writer) -> Bool {
        switch (role, other.role) {
        case (.standalone, .standalone): false
        case (.standalone, .leader): other.isRival(of: self)
        case (.leader(let members?), .standalone): members.hasMember(at: other.host)
        case (.leader(let members?), .leader(let others?)): members.sharesMember(with: others)
        case (.leader(nil), _), (_, .leader(nil)): true
        }
    }
}
