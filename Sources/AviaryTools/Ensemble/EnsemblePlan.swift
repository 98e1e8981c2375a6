import ArgumentParser
import AviaryWire
import Zab

/// What an operator wants.
enum EnsembleChange: Sendable {
    case add(EnsembleConfiguration.Member, isObserver: Bool)
    case remove(ServerID)
    case promote(ServerID)
    case demote(ServerID)
    case replace(ServerID, with: EnsembleConfiguration.Member)
    case transfer

    var newcomer: EnsembleConfiguration.Member? {
        switch self {
        case .add(let member, _), .replace(_, let member): member
        case .remove, .promote, .demote, .transfer: nil
        }
    }
}

/// Why something is not done. Nothing was changed.
struct EnsembleRefusal: Error {
    let reason: String
}

/// The steps of a change, each of which leaves an ensemble that can decide.
struct EnsemblePlan: Sendable {
    struct Step: Sendable {
        let words: String
        /// Who the members are then.
        let after: EnsembleConfiguration
        /// Who has to be in step before the next one.
        var awaited: ServerID?
    }

    let steps: [Step]
    /// What an operator should know first.
    let remarks: [String]

    init(_ change: EnsembleChange, _ view: EnsembleView) throws {
        var planner = Planner(view)
        try planner.plan(change)
        steps = planner.steps
        remarks = planner.remarks
    }

    private struct Planner {
        let view: EnsembleView
        var configuration: EnsembleConfiguration
        var steps: [Step] = []
        var remarks: [String] = []
        /// Members that take part, and those that will by then.
        var present: Set<ServerID>

        init(_ view: EnsembleView) {
            self.view = view
            configuration = view.configuration
            present = Set(view.configuration.members.map(\.id).filter { view.takesPart($0) })
        }

        mutating func plan(_ change: EnsembleChange) throws {
            guard configuration.groups.isEmpty else {
                throw EnsembleRefusal(
                    reason: "the ensemble has groups; change all members at once with "
                        + "`aviary shell reconfig -file`")
            }
            switch change {
            case .add(let member, let isObserver):
                try check(member)
                // With one voter nothing is decided without the second, and an observer decides nothing.
                if isObserver || configuration.voters.count > 1 { try observe(member) }
                present.insert(member.id)
                if !isObserver { try vote(member) }
            case .remove(let id):
                try know(id)
                try take("server \(id) is removed", without: id)
                remarks.append("stop server \(id) afterwards; until then it keeps following")
            case .promote(let id):
                let member = try know(id)
                guard member.isObserver else {
                    throw EnsembleRefusal(reason: "server \(id) is a voter already")
                }
                guard present.contains(id) else {
                    throw EnsembleRefusal(
                        reason: "server \(id) does not answer; start it before you promote it")
                }
                if configuration.voters.count == 1 {
                    try take("server \(id) leaves the ensemble for a moment", without: id)
                }
                try vote(member)
            case .demote(let id):
                let member = try know(id)
                guard !member.isObserver else {
                    throw EnsembleRefusal(reason: "server \(id) is an observer already")
                }
                try take("server \(id) becomes an observer", member.with(isObserver: true))
            case .replace(let old, let member):
                try know(old)
                try check(member)
                try observe(member)
                if configuration.voters.count > 2 {
                    try take(
                        "server \(member.id) replaces \(old) as a voter",
                        member.with(isObserver: false), without: old)
                } else {
                    try vote(member)
                    try take("server \(old) is removed", without: old)
                }
                remarks.append("stop server \(old) afterwards, if it runs")
            case .transfer: try transfer()
            }
            remarkOnFailures()
        }

        @discardableResult
        private func know(_ id: ServerID) throws -> EnsembleConfiguration.Member {
            guard let member = configuration.member(id) else {
                let known = configuration.members.map(\.id.description).joined(separator: ", ")
                throw EnsembleRefusal(reason: "there is no member \(id); the members are \(known)")
            }
            return member
        }

        private func check(_ member: EnsembleConfiguration.Member) throws {
            if configuration.member(member.id) != nil {
                throw EnsembleRefusal(
                    reason:
                        "there is a member \(member.id) already; give the new server another number"
                )
            }
            guard member.clientAddress != nil else {
                throw EnsembleRefusal(
                    reason: "the line of server \(member.id) has no client port; write it behind a "
                        + "semicolon, as in \(member.id)=host:2888:3888;2181")
            }
            let next = configuration.with(member.with(isObserver: true), without: nil)
            if next.hasClash(with: member) || view.shares(member) {
                throw EnsembleRefusal(
                    reason: "another member has an address of server \(member.id)")
            }
        }

        /// A new server comes in as an observer, so that nobody waits for it while it is behind.
        private mutating func observe(_ member: EnsembleConfiguration.Member) throws {
            try take(
                "server \(member.id) joins as an observer, and catches up",
                member.with(isObserver: true))
            steps[steps.count - 1].awaited = member.id
            present.insert(member.id)
        }

        private mutating func vote(_ member: EnsembleConfiguration.Member) throws {
            try take("server \(member.id) becomes a voter", member.with(isObserver: false))
        }

        private mutating func take(
            _ words: String, _ member: EnsembleConfiguration.Member? = nil,
            without old: ServerID? = nil
        ) throws {
            let next = configuration.with(member, without: old)
            let voters = next.voters
            let able = voters.filter { present.contains($0) }
            guard voters.count > 0 else {
                throw EnsembleRefusal(reason: "no voter would be left")
            }
            guard 2 * able.count > voters.count else {
                let missing = voters.filter { !present.contains($0) }.map(\.description)
                throw EnsembleRefusal(
                    reason:
                        "of \(voters.count) voters only \(able.count) would be there, and nothing could "
                        + "be decided any more; start server \(missing.joined(separator: ", ")) first"
                )
            }
            guard voters.count > 1 || configuration.voters.count == 1 else {
                throw EnsembleRefusal(
                    reason:
                        "server \(voters[0]) would be the only one with a vote, and its disk the last "
                        + "copy that counts; add another voter first")
            }
            configuration = next
            steps.append(Step(words: words, after: next))
        }

        private mutating func transfer() throws {
            guard let leader = view.leader, let member = configuration.member(leader) else {
                throw EnsembleRefusal(
                    reason: "the leader is unknown; see `aviary ensemble status`")
            }
            try take(
                "another server becomes the leader, and \(leader) an observer",
                member.with(isObserver: true))
            steps[steps.count - 1].awaited = leader
            try take("server \(leader) becomes a voter again", member)
        }

        private mutating func remarkOnFailures() {
            let voters = configuration.voters.count
            let missing = configuration.voters.filter { !present.contains($0) }.count
            let spare = (voters - 1) / 2 - missing
            remarks.append(
                "afterwards there are \(voters) voters, of which "
                    + (spare > 0 ? "\(spare) more may fail" : "none may fail"))
            if voters.isMultiple(of: 2) {
                remarks.append(
                    "\(voters) voters survive no more failures than \(voters - 1); use an odd number"
                )
            }
        }
    }
}

extension EnsembleConfiguration {
    /// The same with one member more or changed, and another one less.
    func with(_ member: Member?, without old: ServerID?) -> EnsembleConfiguration {
        let others = members.filter { $0.id != old && $0.id != member?.id }
        return EnsembleConfiguration(
            members: others + (member.map { [$0] } ?? []), version: version)
    }
}

extension EnsembleConfiguration.Member {
    /// Reads `N=host:2888:3888;2181`, with or without `server.` before it.
    init(line: String) throws {
        let text = line.hasPrefix("server.") ? line.dropFirst("server.".count) : line[...]
        let halves = text.split(separator: "=", maxSplits: 1)
        guard halves.count == 2, let id = Int64(halves[0]) else {
            throw ValidationError(
                "write the new server as N=host:2888:3888;2181, and not \"\(line)\"")
        }
        do throws(MemberLine.Mistake) {
            self = try MemberLine.member(ServerID(id), String(halves[1]), allowsSeveral: true)
        } catch {
            throw ValidationError("the line of server \(id) \(error.reason)")
        }
    }

    func with(isObserver: Bool) -> EnsembleConfiguration.Member {
        EnsembleConfiguration.Member(
            id: id, addresses: addresses, isObserver: isObserver, clientAddress: clientAddress)
    }
}
