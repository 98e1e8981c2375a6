import AviaryCommandLine
import AviaryDoctor
import AviaryWire
import Zab

/// The steps of a membership change, each of which preserves a quorum. Planning does no I/O.
struct EnsemblePlan: Sendable {
    struct Step: Sendable {
        let words: String
        /// The members after the step; the same as before if it only waits.
        let after: EnsembleConfiguration
        /// The server that must be in sync, in its new role, before the next step.
        var awaited: ServerID?
        /// Whether this step asks the leader, which is `awaited`, to hand over leadership.
        var isHandOver = false
    }

    private(set) var steps: [Step] = []
    /// Notes that are printed with the plan.
    private(set) var notes: [String] = []
    /// Servers that are not members yet. The plan assumes that they run.
    private(set) var newcomers: [EnsembleConfiguration.Member] = []

    /// A message saying that the change is already in effect; nil if it is not.
    private(set) var completion: String?
    /// The voter that should become the leader after a hand-over; nil if any voter will do.
    private(set) var successor: ServerID?

    private let view: EnsembleView
    private let allowsSingleVoter: Bool
    /// The members after the steps so far.
    private var configuration: EnsembleConfiguration
    /// The servers that count towards a quorum after the steps so far.
    private var healthy: Set<ServerID>

    /// - Parameters:
    ///   - leaderHandsOver: whether the leader may step down on request, as Aviary's does.
    ///   - allowsSingleVoter: whether the ensemble may shrink to one voter.
    /// - Throws: `EnsembleRefusal` if no safe sequence of steps is found.
    init(
        _ change: EnsembleChange, _ view: EnsembleView, leaderHandsOver: Bool = false,
        allowsSingleVoter: Bool = false, removed: RemovedMembers = RemovedMembers()
    ) throws {
        guard view.configuration.groups.isEmpty else {
            throw EnsembleRefusal(
                reason: "the ensemble has groups; change all members at once with "
                    + "`aviary shell reconfig -file`")
        }
        if let split = view.split {
            throw EnsembleRefusal(reason: "\(split): \(EnsembleView.splitAdvice)")
        }
        self.view = view
        self.allowsSingleVoter = allowsSingleVoter
        configuration = view.configuration
        healthy = Set(view.configuration.ids.filter { view[$0].countsTowardsQuorum })
        completion = change.completion(in: view, removed)
        if completion != nil { return }
        let target = try change.target(from: configuration)
        newcomers = target.members.filter { configuration.member($0.id) == nil }
        try checkNewcomers()
        if case .transfer(let successor) = change {
            self.successor = successor
            try moveLeadership(byHandOver: leaderHandsOver)
        }
        try planCatchUp(target)
        try changeVoters(to: target)
        for member in configuration.members where target.member(member.id) == nil {
            try take("server \(member.id) is removed", without: member.id)
        }
        addNotes()
    }

    var isHandOver: Bool { steps.contains(where: \.isHandOver) }

    private func checkNewcomers() throws {
        var rules = MemberRules(allowsSeveralAddresses: true, extendedTypes: false)
        for member in configuration.members { _ = rules.add(member) }
        for member in newcomers {
            let reason: String
            switch rules.add(member) {
            case nil: continue
            case .sameAddress(let address, let other):
                reason = "has an address of server \(other), \(address)"
            case .sameLowByte(let other):
                reason = "shares the last eight bits of its id with server \(other)"
            case .invalidID, .idTooHighForExtendedTypes, .severalAddresses:
                reason = "needs an id from 1 to 254"
            }
            throw EnsembleRefusal(reason: "server \(member.id) \(reason)")
        }
    }

    /// Plans a change of leader. Apache's leader cannot be asked to step down, so it is demoted
    /// instead.
    private mutating func moveLeadership(byHandOver: Bool) throws {
        guard let leader = view.leader, let member = configuration.member(leader) else {
            throw EnsembleRefusal(reason: "the leader is unknown; see `aviary ensemble status`")
        }
        let voters = configuration.voters
        let areOthersQuorum = configuration.verifier.isQuorum(
            voters.filter { $0 != leader && healthy.contains($0) })
        if let successor {
            try check(
                successor: successor, byHandOver: byHandOver, areOthersQuorum: areOthersQuorum)
        }
        if byHandOver, areOthersQuorum {
            let next = successor.map { "server \($0)" } ?? "another leader"
            // A leader that cannot write joins its successor only after the repair.
            let awaited = healthy.contains(leader) ? leader : nil
            return steps.append(
                Step(
                    words: "server \(leader) hands over to \(next), and stays a voter",
                    after: configuration, awaited: awaited, isHandOver: true))
        }
        try take(
            "another server becomes the leader, and \(leader) an observer",
            member.with(isObserver: true))
    }

    private func check(successor: ServerID, byHandOver: Bool, areOthersQuorum: Bool) throws {
        let absent = configuration.voters.filter { !healthy.contains($0) }
        let reason: String
        if try configuration.require(successor).isObserver {
            reason = "it is an observer; promote it first"
        } else if !healthy.contains(successor) {
            reason = remedy(for: successor)
        } else if !byHandOver {
            reason = "only current Aviary servers can elect a named leader; leave out its number"
        } else if !areOthersQuorum {
            reason =
                absent.isEmpty
                ? "the other voters are not a quorum without the leader; leave out its number"
                : absent.map(remedy).joined(separator: "; ")
        } else if view[successor].server == nil {
            reason = "its lag is unknown; add its client address to --server"
        } else {
            return
        }
        throw EnsembleRefusal(reason: "server \(successor) cannot take over: \(reason)")
    }

    /// Plans the steps that sync every new member and future voter. They sync as observers, so that
    /// no write has to wait for them.
    private mutating func planCatchUp(_ target: EnsembleConfiguration) throws {
        for member in target.members where !configuration.voters.contains(member.id) {
            let id = member.id
            let isNew = configuration.member(id) == nil
            if !isNew {
                if member.isObserver { continue }
                try awaitObserver(id)
            }
            healthy.insert(id)
            if !member.isObserver, configuration.voters.count == 1 {
                // A quorum of two voters needs both, and an observer sends no ACKs, so the new
                // voter must connect as a follower.
                if !isNew { try take("server \(id) leaves the ensemble for a moment", without: id) }
                try take("server \(id) becomes a voter", member)
            } else if isNew {
                try take(
                    "server \(id) joins as an observer, and catches up",
                    member.with(isObserver: true))
            }
        }
    }

    private mutating func awaitObserver(_ id: ServerID) throws {
        if view[id].countsTowardsQuorum { return }
        guard view[id].state == .looking, view[id].diskProblem == nil else {
            throw EnsembleRefusal(reason: "server \(id) cannot become a voter: \(remedy(for: id))")
        }
        steps.append(Step(words: "server \(id) catches up", after: configuration, awaited: id))
    }

    /// Out-of-sync voters are removed first, which protects the quorum. The leader is removed last,
    /// which avoids extra elections.
    private mutating func changeVoters(to target: EnsembleConfiguration) throws {
        let rank = { [healthy, view] (id: ServerID) in
            id == view.leader ? 2 : healthy.contains(id) ? 1 : 0
        }
        while configuration.voters != target.voters {
            let joining = target.members.first {
                !$0.isObserver && !configuration.voters.contains($0.id)
            }
            let leaving = configuration.voters.filter { !target.voters.contains($0) }
                .min { rank($0) < rank($1) }
            if let joining, let leaving, configuration.voters.count > 2 {
                let demoted = configuration.with(target.member(leaving))
                try take(
                    "server \(joining.id) replaces \(leaving) as a voter",
                    demoted.with(joining, without: target.member(leaving) == nil ? leaving : nil),
                    awaiting: joining.id)
            } else if let joining {
                let again = view.configuration.voters.contains(joining.id) ? " again" : ""
                try take("server \(joining.id) becomes a voter\(again)", joining)
            } else if let leaving, let observer = target.member(leaving) {
                try take("server \(leaving) becomes an observer", observer)
            } else if let leaving {
                try take("server \(leaving) is removed", without: leaving)
            }
        }
    }

    // MARK: One step

    private mutating func take(
        _ words: String, _ member: EnsembleConfiguration.Member? = nil, without old: ServerID? = nil
    ) throws {
        try take(words, configuration.with(member, without: old), awaiting: member?.id)
    }

    private mutating func take(
        _ words: String, _ next: EnsembleConfiguration, awaiting id: ServerID?
    ) throws {
        let voters = next.voters
        guard let first = voters.first else {
            throw EnsembleRefusal(reason: "no voter would be left")
        }
        try requireQuorum(of: configuration.voters)
        try requireQuorum(of: voters)
        guard voters.count > 1 || configuration.voters.count == 1 || allowsSingleVoter else {
            throw EnsembleRefusal(
                reason: "server \(first) would be the only voter, and its disk the only copy that "
                    + "counts; add another voter first")
        }
        configuration = next
        steps.append(
            Step(words: words, after: next, awaited: id.flatMap { healthy.contains($0) ? $0 : nil })
        )
    }

    /// Both the old and the new voters must commit a step. An observer acknowledges nothing, not
    /// even its own promotion.
    private func requireQuorum(of voters: [ServerID]) throws {
        let count = voters.count {
            healthy.contains($0) && configuration.member($0)?.isObserver != true
        }
        if 2 * count > voters.count { return }
        let remedies = voters.filter { !healthy.contains($0) }.map(remedy)
        let condition =
            voters.contains { view[$0].diskProblem != nil }
            ? "in sync and able to write" : "in sync"
        throw EnsembleRefusal(
            reason: "this would lose quorum (\(count) of \(voters.count) voters \(condition)); "
                + remedies.joined(separator: "; "))
    }

    private func remedy(for id: ServerID) -> String {
        let repair = "repair the disk of server \(id) first"
        if let problem = view[id].diskProblem { return "\(repair): it \(problem)" }

        return switch view[id].state {
        case .down: "start server \(id) first"
        case .looking, .inSync, .otherLeader: "wait until server \(id) is in sync"
        case .logNotWritable: repair
        case .unknown:
            "the state of server \(id) is unknown; check that it runs, and add its client address to --server"
        }
    }

    private mutating func addNotes() {
        for member in view.configuration.members where configuration.member(member.id) == nil {
            notes.append("stop server \(member.id) afterwards, if it runs")
        }
        let voters = configuration.voters.count
        let spare = configuration.voters.count { healthy.contains($0) } - (voters / 2 + 1)
        notes.append(
            (voters == 1
                ? "afterwards there is 1 voter, which must not fail"
                : "afterwards there are \(voters) voters, of which "
                    + (spare > 0 ? "\(spare) more may fail" : "none may fail")))
        if voters.isMultiple(of: 2) {
            notes.append(
                "\(voters) voters tolerate no more failures than \(voters - 1); use an odd number")
        }
    }
}
