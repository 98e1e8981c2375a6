import AviaryWire
import Zab

/// Which members are known to support Keeper's extensions.
///
/// A learner sends its list of such members when it begins to serve, and the leader replies with
/// the merged list. The list therefore survives a member's downtime and a change of leader. Each
/// member also stores it, so that it survives a restart of the whole ensemble.
struct ExtensionSupport: Sendable {
    private let own: ServerID
    /// The members known to support the extensions, sorted, including this server.
    private(set) var supporters: [ServerID]
    /// Each learner's latest link, and whether the learner has reported support over that link.
    private var links: [ServerID: (id: LinkID, hasReported: Bool)] = [:]
    /// Members that this leader has found to lack support. This overrides other members' reports.
    private var lacking: Set<ServerID> = []
    /// Whether this leader takes its learners' word about other members. It does so only if it had
    /// no list when it was elected: a returning learner's list may be outdated.
    private var acceptsHearsay = true
    /// The list that belongs on disk. Unlike `supporters`, it keeps a new leader that has yet to answer.
    private(set) var stored: [ServerID]
    /// The members that the log last named as keeping the extensions off.
    var loggedBlockers: [ServerID] = []

    init(_ own: ServerID, stored: [ServerID]) {
        self.own = own
        supporters = Set(stored + [own]).sorted()
        self.stored = supporters
    }

    /// - Returns: whether the list to store has changed.
    mutating func updateStored() -> Bool { exchange(&stored, with: supporters) != supporters }

    /// The links of the learners that can decode the list of supporters, in a deterministic order.
    var audience: [LinkID] {
        links.sorted { $0.key < $1.key }.filter(\.value.hasReported).map(\.value.id)
    }

    /// Forgets the learners' links and any former members. Call when the role has changed.
    mutating func restart(with members: [ServerID]) {
        (links, lacking) = ([:], [])
        supporters = stored.filter { $0 == own || members.contains($0) }
        acceptsHearsay = supporters == [own]
    }

    /// Removes the leader from the supporters until it answers this learner's report. The leader
    /// may have been downgraded to a version without the extensions.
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
        // Accept the sender even if it is not a member: a joining server connects before the
        // reconfiguration adds it.
        let reported = list.filter { $0 == server || acceptsHearsay && members.contains($0) }
        supporters = Set(supporters + reported).subtracting(lacking).sorted()
    }
}
