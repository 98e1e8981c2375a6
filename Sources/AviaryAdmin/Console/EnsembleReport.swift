import AviaryCore
import AviaryDoctor
import AviaryServer
import AviarySystem
import AviaryText
import AviaryWire
import Zab

/// A survey as the console shows it: the members' states, and the doctor's findings.
struct EnsembleReport: Sendable {
    let monitor: Monitor

    func members(_ survey: ConsoleSurvey.Result) -> AdminJSON {
        let facts = survey.facts
        let mode = monitor.read { $0.mode.rawValue }
        let common = [("mode", AdminJSON.string(mode))] + monitor.names
        guard let configuration = facts.configuration else {
            return .object(common + [("members", .array([]))])
        }
        let view = EnsembleView(configuration, servers: facts.members)
        return .object(
            common + [
                ("quorum", .string(view.quorumText)),
                ("voters", .number(configuration.voters.count)),
                // With groups and weights, the number of tolerated failures depends on which voters
                // fail.
                (
                    "mayFail",
                    configuration.groups.isEmpty ? .number(view.mayFail) : .null
                ),
                ("members", .array(configuration.members.map { json(of: $0, view, facts) })),
            ])
    }

    private func json(
        of member: EnsembleConfiguration.Member, _ view: EnsembleView, _ facts: EnsembleFacts
    ) -> AdminJSON {
        let (own, leader, zxid, learners) = monitor.read { core in
            (core.ownID, core.leaderID, core.tree.lastProcessedZxid, core.learners)
        }
        let status = view[member.id]
        let learner = learners.first { $0.server == member.id }
        // An observer's "leader" may be the follower that it is connected to.
        let isOwnLeader = member.id == leader && view[own].mode == .follower
        var fields: [(key: String, value: AdminJSON)] = [
            ("id", .string("\(member.id)")), ("observer", .bool(member.isObserver)),
            ("address", .string(member.addresses.first?.electionText ?? "")),
            ("own", .bool(member.id == own)),
            ("leads", .bool(status.mode == .leader || status.state == .unknown && isOwnLeader)),
            ("state", .string(status.state.rawValue)),
            (
                "mode",
                .string(status.mode?.rawValue ?? (status.state == .looking ? "looking" : "unknown"))
            ),
        ]
        let sample = facts.members.first { $0.listedAs == member.id }
        if let problem = sample?.reach.problem ?? facts.failedGuesses[member.id] {
            fields.append(("problem", .string(problem)))
        }
        if let last = status.zxid ?? learner?.acknowledged ?? (member.id == own ? zxid : nil) {
            fields.append(("zxid", .string("\(last)")))
        }
        if let connections = sample?.now.server["Connections"].flatMap({ Int($0) }) {
            fields.append(("connections", .number(connections)))
        }
        if let learner {
            fields.append(("lag", .integer(max(0, zxid.rawValue - learner.acknowledged.rawValue))))
        }
        if own == leader { fields.append(("inSync", .bool(member.id == own || learner != nil))) }
        return .object(fields)
    }

    func findings(_ survey: ConsoleSurvey.Result) -> AdminJSON {
        let diagnosis = Diagnosis(survey.facts, DoctorCheck.all)
        let skipped = diagnosis.skipped.flatMap(\.checks)
        let findings = diagnosis.findings.map {
            AdminJSON.object([
                ("severity", .string($0.severity.name)), ("check", .string($0.check)),
                ("problem", .string($0.problem.asSentence)), ("advice", .string($0.advice)),
            ])
        }
        return .object([
            ("findings", .array(findings)), ("silent", .number(diagnosis.silentCount)),
            ("notMade", .number(skipped.count)), ("skipped", .texts(skipped)),
            ("examined", .texts(survey.examined)),
            ("unexamined", .texts(diagnosis.unexamined.map(\.problem.asSentence))),
        ])
    }
}

extension Monitor {
    /// The names of the ensemble and of this host.
    var names: [(key: String, value: AdminJSON)] {
        let listed = read { $0.ensemble?.member($0.ownID)?.addresses.first?.host }
        let host = listed.flatMap { HostText.isWildcard(canonical: $0) ? nil : $0 }
        return [
            ("name", configuration.ensembleName.map { .string($0) } ?? .null),
            ("host", .string(host ?? Environment.machine.host)),
        ]
    }
}

extension EnsembleView {
    /// Whether the voters in sync are a quorum.
    fileprivate var quorumText: String {
        let voters = { (states: [State]) in
            configuration.voters.filter { states.contains(self[$0].state) }
        }
        if configuration.verifier.isQuorum(voters([.inSync])) { return "held" }
        return configuration.verifier.isQuorum(voters([.inSync, .unknown])) ? "unknown" : "lost"
    }
}

extension String {
    /// The text with its first character capitalized. The rest is unchanged, because a finding may
    /// start with a server's name.
    fileprivate var asSentence: String { prefix(1).uppercased() + dropFirst() }
}
