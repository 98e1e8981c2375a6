import AviaryCore
import AviaryWire
import Zab

/// The operator of a search: a client of the newest leader, which writes and changes the members at once
/// when the search asks for it.
extension Simulator {
    private var newestLeader: LiveServer? {
        members.compactMap(\.server).filter { $0.core.role == .leading }
            .max { $0.leadsSince < $1.leadsSince }
    }

    /// Opens a session on a new leader. That is a write, so a leader that must not commit one is found
    /// out even if no other client comes to it.
    func followNewestLeader() {
        guard let leader = newestLeader, let client = clients.last,
            client.server != leader.member || client.connectedAt < leader.leadsSince
        else { return }
        client.beginAnew(self)
        client.server = leader.member
        client.connect(self)
    }

    func askOperator(forWrites count: Int) {
        guard let client = clients.last, client.phase == .established else { return }
        for _ in 0..<count { client.ask(client.makeWrite(padding: 0), self) }
    }

    private func askOperator(for reconfiguration: ClientOperation.Request) {
        followNewestLeader()
        guard let client = clients.last else { return }
        if client.phase == .established { return client.ask(reconfiguration, self) }
        client.reconfiguration = reconfiguration
    }

    /// Asks the leader for a reconfiguration. Without `reconfigEnabled`, edits one member's file.
    ///
    /// - Returns: false if there is nothing to edit, or no leader that could accept a change.
    func changeMembers(editing member: Int) -> Bool {
        if knobs.editsLists {
            editList(of: member)
            return !checker.history.entries.isEmpty
        }
        guard let leader = newestLeader, leader.core.membership.proposed == nil else {
            return false
        }

        // A leader refuses a list unless a quorum of it is following.
        let current = leader.core.membership.committed
        let following = leader.core.learners.filter { !$0.isObserver }.map(\.server)
        for _ in 0..<16 {
            let (voters, observers) = drawMembers(after: current)
            let ids = voters.map { Knobs.id(of: $0) }
            // Three voters are the fewest of which a quorum can leave one behind.
            guard !ids.isEmpty, ids != current.voters,
                ids.count == 3 || oneIn(ids.count == 1 ? 8 : 4),
                QuorumVerifier(majorityOf: ids).isQuorum(following + [leader.core.ownID])
            else { continue }

            note("the operator asks for the voters \(ids)")
            askOperator(for: .reconfigure(voters: voters, observers: observers))
            return true
        }
        return false
    }

    /// Turns some voters into observers or removes them, and makes some other members voters.
    private func drawMembers(after current: EnsembleConfiguration) -> (
        voters: [Int], observers: [Int]
    ) {
        var (voters, observers): ([Int], [Int]) = ([], [])
        for member in members {
            let listed = current.member(member.id)
            let isVoter = listed?.isObserver == false
            if isVoter ? !oneIn(3) : !oneIn(3) && (voters.count < 3 || oneIn(2)) {
                voters.append(member.index)
            } else if listed?.isObserver == true || isVoter && oneIn(3) {
                observers.append(member.index)
            }
        }
        return (voters, observers)
    }
}
