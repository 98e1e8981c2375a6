import AviaryWire

/// The voters that take part in an election or in discovery, and the state of their data.
struct Attendance {
    let verifier: QuorumVerifier
    /// The summary is nil for an Apache server.
    let present: [(id: ServerID, summary: LogSummary?)]
    /// Whether reconfiguration is off, so that each member goes by its own file.
    private let isStatic: Bool

    init(
        _ servers: [(id: ServerID, summary: LogSummary?)], in verifier: QuorumVerifier,
        isStatic: Bool = false
    ) {
        self.isStatic = isStatic
        self.verifier = verifier
        present = servers.filter { verifier.voters.contains($0.id) }
    }

    var absent: [ServerID] { verifier.voters.filter { id in !present.contains { $0.id == id } } }

    /// The absent voters whose loss no operator has accepted.
    var awaited: [ServerID] {
        absent.filter { id in !present.contains { $0.summary?.lostVoters.contains(id) == true } }
    }

    /// The voters with one of the given standings. A voter that has no transactions but has the id
    /// of a different history counts as recovering: its log cannot reveal a conflict, and it cannot
    /// vouch for this history.
    func voters(_ standings: LogSummary.Standing...) -> [ServerID] {
        present.filter { voter in
            guard let summary = voter.summary else { return standings.contains(.complete) }
            let isForeign =
                summary.last <= .zero
                && present.contains { $0.summary?.hasOtherID(than: summary) == true }
            return standings.contains(isForeign ? .recovering : summary.standing)
        }.map(\.id).sorted()
    }

    var areAllNew: Bool { present.allSatisfy { $0.summary?.isNew ?? true } }

    /// Whether the complete voters are not a quorum by themselves.
    var needsRecoveringVoters: Bool { !verifier.isQuorum(voters(.complete)) }

    /// Whether the absent and recovering voters together are a quorum of any list in use. If so,
    /// they may have acknowledged a write that no complete voter here has.
    private var mayMissWrites: Bool {
        let complete = voters(.complete)
        if verifier.isQuorum(complete) { return false }
        // While an operator edits the members' files, earlier leaders have had other voters.
        let known = present.compactMap(\.summary?.leaderVoters).filter { !$0.isEmpty }
        if isStatic, known.isEmpty, !absent.isEmpty { return true }
        let lists = verifier.lists
        let edited = known.filter { !lists.map(\.voters).contains($0) }
        // The weights and groups of those lists are unknown.
        if !edited.isEmpty, lists.contains(where: { $0 != QuorumVerifier(majorityOf: $0.voters) }) {
            return true
        }
        return (edited.map(QuorumVerifier.init(majorityOf:)) + lists).contains { list in
            list.isQuorum(list.voters.filter { !complete.contains($0) })
        }
    }

    /// The basis on which these voters may begin an epoch (rules 2 and 7), or nil if they must
    /// wait.
    func basis(mayFound: Bool) -> ElectionBasis? {
        guard verifier.isQuorum(present.map(\.id)) else { return nil }
        if !mayMissWrites { return .quorum }
        if areAllNew { return absent.isEmpty || mayFound ? .bootstrap : nil }
        return awaited.isEmpty && voters(.damaged).isEmpty ? .bestSurvivor : nil
    }
}

/// Why a set of voters is enough to begin an epoch; see Sources/Zab/protocol.md.
enum ElectionBasis: Hashable, Sendable {
    /// Every quorum that has acknowledged a write has a complete voter among them.
    case quorum
    /// None of them has ever had data.
    case bootstrap
    /// Writes may be lost, but no absent voter can bring them back.
    case bestSurvivor
}
