import AviaryText
import AviaryWire
import Zab

/// The findings of the checks, and the checks and members that could not be examined.
package struct Diagnosis: Sendable {
    package let facts: EnsembleFacts
    /// The findings, most severe first.
    package let findings: [Finding]
    /// Checks that ran and found nothing.
    package let silentCount: Int
    /// Checks that did not run in full, grouped by the remedy that would let them run.
    package let skipped: [(remedy: String, checks: [String])]
    private let requiredValues: [String]

    /// - Parameter areNamed: whether the user asked for these checks by name.
    package init(_ facts: EnsembleFacts, _ checks: [DoctorCheck], areNamed: Bool = false) {
        self.facts = facts
        requiredValues = checks.flatMap(\.requiredValues).uniqued()
        var findings: [Finding] = []
        var skipped: [String: [String]] = [:]
        var silentCount = 0
        for check in checks {
            let outcome = check.outcome(facts)
            if areNamed, let remedy = outcome.remedyIfNamed {
                skipped[remedy, default: []].append(check.name)
                continue
            }

            findings += outcome.findings.map { $0.statingAssumptions(about: facts.members) }
            if let remedy = outcome.remedy {
                skipped[remedy, default: []].append(check.name)
            } else if outcome.findings.isEmpty, outcome.remedyIfNamed == nil {
                silentCount += 1
            }
        }
        self.findings = findings.enumerated()
            .sorted { ($0.element.severity, $0.offset) < ($1.element.severity, $1.offset) }
            .map(\.element)
        self.silentCount = silentCount
        self.skipped = skipped.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    /// How to log in, for use in advice. Neither --cert nor --auth uses SASL.
    static let waysToLogIn =
        "with --cert or --auth, or with --sasl-user, --kerberos or --keytab if the servers require SASL"

    package var skippedAsFindings: [Finding] {
        skipped.flatMap { remedy, checks in
            checks.map { Self.unknown("The check \($0) was skipped.", "To run it, \(remedy).", $0) }
        }
    }

    /// Members that the checks left out, entirely or in part.
    package var unexamined: [Finding] {
        unlisted + unreached + notServing + partlyExamined + lackingValues
    }

    private var notServing: [Finding] {
        facts.members.filter { $0.now.mode == nil && !facts.isOutsider($0) }.map { member in
            let extent = member.now.values == nil ? "not" : "only partly"
            return Self.unknown(
                "\(member.name) was \(extent) examined: it \(member.reach.problem ?? "is not serving").",
                "Run this again once it serves.")
        }
    }

    private var unlisted: [Finding] {
        if facts.configuration == nil, facts.members.count == 1, facts.members[0].now.isLeaderless {
            return [
                Self.unknown(
                    "The other members were not examined: the member list needs a quorum.",
                    "Name all members in --server.")
            ]
        }
        guard facts.configuration == nil,
            facts.serving.contains(where: { $0.now.mode != .standalone })
        else { return [] }
        return [
            Self.unknown(
                "The member list could not be read.",
                "Add conf to 4lw.commands.whitelist, or log in \(Self.waysToLogIn).")
        ]
    }

    private var unreached: [Finding] {
        guard let view = facts.view else { return [] }
        // Other members that are down are among the servers that do not serve.
        let missing = facts.missingMembers
        return view.configuration.members.map(\.id)
            .filter { view[$0].server == nil && (view[$0].state != .down || missing.contains($0)) }
            .map { id in
                let other = facts.members.first { $0.listedAs == id && $0.id != id }
                let reason =
                    other.map { "\($0.name) answers with another id" } ?? facts.failedGuesses[id]
                    ?? "its client address is unknown"
                return Self.unknown(
                    "Server \(id) was not examined: \(reason).",
                    "Check that it runs, and add its client address to --server."
                        + (facts.isAuthenticated ? "" : " A TLS port needs --ca and --cert."))
            }
    }

    private var partlyExamined: [Finding] {
        facts.serving.compactMap { member in
            // Only Apache's servers have the problems that `dump` shows, and their answers are not relayed.
            let isRelayed = member.source == .relayed
            let words = MemberSample.words.filter { !isRelayed || $0 != "dump" }.filter {
                facts.hasAnswer(to: $0) && !member.now.hasAnswer(to: $0)
            }
            if words.isEmpty { return nil }
            return Self.unknown(
                "\(member.name) did not answer \(words.joined(separator: ", ")).",
                words.contains(where: member.now.failedWords.contains)
                    ? "It timed out, or was in an election; try again."
                    : isRelayed
                        ? "Add its client address to --server, or these four letter words to every 4lw.commands.whitelist."
                        : "Add these four letter words to its 4lw.commands.whitelist. An Aviary server also answers them for an administrator."
            )
        }
    }

    /// A check passes over a member that lacks its value, as Apache's servers do. For an Aviary member
    /// that would look like health.
    private var lackingValues: [Finding] {
        facts.serving.compactMap { member in
            guard member.now.version?.isAviary == true, let values = member.now.values else {
                return nil
            }
            let missing = requiredValues.filter { values[$0] == nil }
            if missing.isEmpty { return nil }
            return Self.unknown(
                "\(member.name) was only partly examined: its mntr lacks \(missing.joined(separator: ", ")).",
                "Upgrade it; see upgrade.md.")
        }
    }

    private static func unknown(
        _ problem: String, _ advice: String, _ check: String = "unreachable"
    ) -> Finding {
        Finding(severity: .unknown, check: check, problem: problem, advice: advice)
    }
}

extension Finding {
    /// This finding, with advice that begins with what was assumed about the servers that it blames.
    fileprivate func statingAssumptions(about servers: [MemberFacts]) -> Finding {
        let assumptions = servers.filter { problem.contains($0.name) }.compactMap(\.assumption)
        if severity > .note || assumptions.isEmpty { return self }
        return Finding(
            severity: severity, check: check, problem: problem,
            advice: "Check first: \(assumptions.joined(separator: "; ")). \(advice)")
    }
}
