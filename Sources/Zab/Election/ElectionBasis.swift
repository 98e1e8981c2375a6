import AviaryWire

/// The voters that take part in an election or in discovery, and the state of their data.
struct Attendance {
    let verifier: QuorumVerifier
    /// The summary is nil for an Apache server.
    let present: [(id: ServerID, summary: LogSummary?)]

    init(_ servers: [(id: ServerID, summary: LogSummary?)], in verifier: QuorumVerifier) {
        self.verifier = verifier
        present = servers.filter { verifier.voters.contains($0.id) }
    }

    var absent: [ServerID] { verifier.voters.filter { id in !present.contains { $0.id == id } } }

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

    /// The basis on which these voters may begin an epoch (rules 2 and 7), or nil if they must
    /// wait.
    func basis(mayFound: Bool) -> ElectionBasis? {
        if verifier.isQuorum(voters(.complete)) { return .quorum }
        if absent.isEmpty {
            if areAllNew || !verifier.isQuorumOfEitherList(voters(.recovering, .damaged)) {
                return .everyVoter
            }
            return voters(.damaged).isEmpty ? .bestSurvivor : nil
        }
        return mayFound && areAllNew && verifier.isQuorum(present.map(\.id)) ? .founding : nil
    }
}

/// Why a set of voters is enough to begin an epoch; see docs/protocol.md.
enum ElectionBasis: Hashable, Sendable {
    case quorum, everyVoter, bestSurvivor, founding
}
