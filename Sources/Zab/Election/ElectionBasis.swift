import AviaryWire

/// The voters that take part in an election or in discovery, and the state of their data.
struct Attendance {
    let verifier: QuorumVerifier
    /// The summary is nil for an Apache server.
    let present: [(id: ServerID, summary: LogSummary?)]
    /// Whether reconfiguration is off, so that each member goes by its own file.
    private let isStatic: Bool
    /// This server's `Recovered.leaderList`. Unlike a summary, it may have the weights and groups.
    private let leaderList: QuorumVerifier?

    init(
        _ servers: [(id: ServerID, summary: LogSummary?)], in verifier: QuorumVerifier,
        isStatic: Bool = false, leaderList: QuorumVerifier? = nil
    ) {
        self.leaderList = leaderList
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
        if !edited.isEmpty, !verifier.isMajority { return true }
        return (edited.map(QuorumVerifier.init(majorityOf:)) + lists).contains { list in
            list.isQuorum(list.voters.filter { !complete.contains($0) })
        }
    }

    /// The list of the latest leader that a complete voter has followed.
    private var lastLeaderList: QuorumVerifier? {
        let records = present.compactMap(\.summary).filter { $0.standing == .complete }
        let epoch = records.map(\.epoch).max()
        let lists = records.filter { $0.epoch == epoch }.map(\.leaderVoters).filter { !$0.isEmpty }
        if let leaderList, lists.contains(leaderList.voters) { return leaderList }
        return lists.first.map(QuorumVerifier.init(majorityOf:))
    }

    /// The voters of the last leader that are not present and complete, if they were a quorum of its list.
    /// After an edit of the files that can be so although a quorum of this list is complete.
    var leftOutQuorum: [ServerID]? {
        guard let list = lastLeaderList else { return nil }
        // Counting heads in place of unknown weights would turn an ordinary quorum into a loss.
        let vouching = list.isMajority && !verifier.isMajority ? verifier.voters : voters(.complete)
        let missing = list.voters.filter { !vouching.contains($0) }
        return list.isQuorum(missing) ? missing : nil
    }

    /// Whether a complete voter has had the data to itself, after a restore or by running alone, and no
    /// voter knows of anything later. The recovering voters are then new, and have lost nothing.
    var hasOnlyCopy: Bool {
        let newest = present.compactMap(\.summary).map { max($0.last, $0.committed) }.max()
        return present.contains { id, summary in
            guard let summary, summary.standing == .complete,
                max(summary.last, summary.committed) == newest
            else { return false }
            let wasAlone = summary.leaderVoters == [id] && verifier.current.voters != [id]
            return wasAlone || summary.isRestored
        }
    }

    /// The basis on which these voters may begin an epoch (rules 2 and 7), or nil if they must
    /// wait.
    func basis(mayFound: Bool) -> ElectionBasis? {
        guard verifier.isQuorum(present.map(\.id)) else { return nil }
        if !mayMissWrites { return leftOutQuorum == nil ? .quorum : .editedList }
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
    /// Writes may be lost, because an operator's edit has left out a quorum of the last leader's voters.
    case editedList
}
