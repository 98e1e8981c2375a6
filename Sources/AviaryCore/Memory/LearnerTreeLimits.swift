import AviaryWire
import Zab

/// The tree size limits that the other members have announced to a leader.
///
/// A member first announces its share of its memory limit, and later any lower limit that it has
/// measured. The share still applies while it is disconnected, because the tree must fit when it
/// rejoins. The measurement does not, since it may have ended with the process.
struct LearnerTreeLimits: Sendable {
    private var limits: [ServerID: (link: LinkID, share: Int, current: Int)] = [:]

    /// - Parameter bytes: 0 for no limit.
    mutating func note(_ bytes: Int, of server: ServerID, over link: LinkID) {
        let share = limits[server].map { $0.link == link ? max($0.share, bytes) : bytes }
        limits[server] = bytes > 0 ? (link, share ?? bytes, bytes) : nil
    }

    mutating func disconnect(_ link: LinkID) {
        limits = limits.mapValues { $0.link == link ? (link, $0.share, $0.share) : $0 }
    }

    func lowest(of voters: [ServerID], own: TreeLimit?) -> TreeLimit? {
        let others = voters.map { voter in
            limits[voter].map { TreeLimit(bytes: $0.current, of: $0.share, server: voter) }
        }
        let all = ([own] + others).compactMap { $0 }
        return all.min { $0.bytes < $1.bytes }.map {
            TreeLimit(bytes: $0.bytes, of: all.map(\.shareBytes).min(), server: $0.server)
        }
    }
}
