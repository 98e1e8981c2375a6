import AviaryWire
import Zab

extension DoctorCheck {
    /// More than zones of one region are apart.
    private static let distantMilliseconds = 10

    /// It is only `info`: the followers may be just as far from each other.
    static let distantLeader = DoctorCheck("distant-leader", comparesMembers: true) { facts in
        guard facts.hasAnswer(to: "mntr") else { return .lacking("mntr") }
        guard let view = facts.view, let leader = view.leader else { return .nothing }
        let voters = view.configuration.voters
        let times = voters.compactMap { view[$0].roundTripMilliseconds }.sorted()
        // A voter whose distance is unknown may be near.
        let needed = times.first { time in
            view.configuration.verifier.isQuorum(
                voters.filter { view[$0].roundTripMilliseconds ?? 0 <= time })
        }
        guard let needed, needed >= distantMilliseconds else { return .nothing }
        let others = voters.filter { view[$0].roundTripMilliseconds ?? 0 >= distantMilliseconds }
        let advice =
            switch view[leader].priorityWaitSeconds {
            case nil:
                "If the other voters are close to each other, set leaderPriority=\(others.map { "\($0):1" }.joined(separator: ",")) on every member."
            case 0:
                "Check that every member has the same leaderPriority, and see docs/ensemble.md#several-zones-or-sites for the conditions of a handover."
            case let seconds?:
                "leaderPriority waits for another \(seconds) s; aviary ensemble transfer moves the lead now."
            }
        return .all([
            (
                .info,
                "The leader, server \(leader), is \(needed) ms from a quorum, so every write takes at least that long.",
                advice
            )
        ])
    }
}
