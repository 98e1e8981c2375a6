import AviaryWire
import Zab

/// Which members are known to support Keeper's extensions.
///
/// A learner reports its list when it begins to serve, and the leader answers with the merged list.
/// The knowledge therefore outlasts a member's absence, a restart and a change of leader.
struct ExtensionSupport: Sendable {
    private let own: ServerID
    /// The members known to support the extensions, sorted, including this server.
    private(set) var supporters: [ServerID]
    /// The latest link of each of this server's learners, and whether it has reported support there.
    private var links: [ServerID: (id: LinkID, hasReported: Bool)] = [:]
    /// Members that this leader has found to lack support. This overrides other members' reports.
    private var lacking: Set<ServerID> = []

    init(_ own: ServerID) {
        self.own = own
        supporters = [own]
    }

    /// The links of the learners that understand the list, in a deterministic order.
    var audience: [LinkID] {
        links.sorted { $0.key < $1.key }.filter(\.value.hasReported).map(\.value.id)
    }

    /// Forgets the learners' links and any former members. Call when the role has changed.
    mutating func restart(with members: [ServerID]) {
        (links, lacking) = ([:], [])
        supporters.removeAll { $0 != own && !members.contains($0) }
    }

    /// Stops counting the leader as a supporter until it answers this learner's report, because it
    /// may have been downgraded.
    mutating func forget(leader: ServerID) { supporters.removeAll { $0 == leader } }

    mutating func adopt(_ leadersList: [ServerID]) {
        supporters = Set(leadersList + [own]).sorted()
    }

    mutating func noteReport(from server: ServerID, over link: LinkID) {
        links[server] = (link, true)
    }

    /// Records a learner's ping. A learner that supports the extensions reports so before it
    /// answers its first ping.
    ///
    /// - Returns: true if this ping is the first sign that the learner lacks support.
    mutating func notePing(from server: ServerID, over link: LinkID) -> Bool {
        if links[server]?.id == link { return false }
        links[server] = (link, false)
        return true
    }

    /// Merges a learner's list into the leader's.
    mutating func merge(_ list: [ServerID], of server: ServerID, members: [ServerID]) {
        if server == own { return }
        if list.contains(server) { lacking.remove(server) } else { lacking.insert(server) }
        // A server that is about to be added connects before it is a member.
        let reported = list.filter { $0 == server || members.contains($0) }
        supporters = Set(supporters + reported).subtracting(lacking).sorted()
    }
}
