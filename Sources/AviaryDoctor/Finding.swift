/// A current or imminent problem of an ensemble, with advice for fixing it.
package struct Finding: Sendable, Hashable {
    package enum Severity: Sendable, Hashable, Comparable {
        /// Data or service is at risk now.
        case serious
        /// Data or service will be at risk.
        case soon
        case note
        /// Not a problem, but worth knowing. It does not affect the exit status. Only for the findings
        /// that `--json` has always printed: a new one is a `remark`.
        case info
        /// An `info` that `--json` prints only if `--only` names its check, because scripts take any
        /// output for a problem.
        case remark
        /// Not a problem that was found, but something that could not be examined.
        case unknown

        /// The word that people and scripts see.
        package var name: String {
            switch self {
            case .serious: "serious"
            case .soon: "soon"
            case .note: "note"
            case .info, .remark: "info"
            case .unknown: "unknown"
            }
        }

        package var isProblem: Bool { self <= .note }
    }

    package let severity: Severity
    /// The check that produced this finding, as `--only` names it.
    package let check: String
    /// The problem, as a sentence.
    package let problem: String
    package let advice: String
}

/// One check of an ensemble: a pure function of the facts.
package struct DoctorCheck: Sendable {
    package struct Outcome: Sendable {
        package var findings: [Finding] = []
        /// How to get the facts that are missing for some or all members; nil if the check ran in full.
        package var remedy: String?
        /// The `remedy` of a check that could not look, but that a healthy site need not run.
        var remedyIfNamed: String?
    }

    package let name: String
    /// The values of `mntr` without which the check passes over a member, and which every Aviary server reports.
    let requiredValues: [String]
    /// Whether the check compares members, and so needs more than one.
    private let comparesMembers: Bool
    private let run: @Sendable (EnsembleFacts) -> Result

    /// A check's result: findings, or how to get the missing facts.
    enum Result {
        case all([(Finding.Severity, problem: String, advice: String)])
        case missing(String)
        /// The four letter words that the check needs.
        case words([String])
        /// The check could not look. It counts as skipped only if it was asked for by name; otherwise
        /// the remark, if any, is reported.
        case inapplicable(remedy: String, remark: (problem: String, advice: String)? = nil)

        static let nothing = Result.all([])
        static func lacking(_ words: String...) -> Result { .words(words) }
    }

    init(
        _ name: String, comparesMembers: Bool = false, requires values: [String] = [],
        _ run: @escaping @Sendable (EnsembleFacts) -> Result
    ) {
        self.name = name
        requiredValues = values
        self.comparesMembers = comparesMembers
        self.run = run
    }

    package func outcome(_ facts: EnsembleFacts) -> Outcome {
        if comparesMembers && facts.isOfOneMember {
            return Outcome(remedy: "add the other members to --server")
        }
        var outcome = Outcome()
        switch run(facts) {
        case .all(let all):
            outcome.findings = all.map {
                Finding(severity: $0.0, check: name, problem: $0.problem, advice: $0.advice)
            }
        case .missing(let remedy): outcome.remedy = remedy
        case .inapplicable(let remedy, let remark):
            outcome.remedyIfNamed = remedy
            if let (problem, advice) = remark {
                outcome.findings = [
                    Finding(severity: .remark, check: name, problem: problem, advice: advice)
                ]
            }
        case .words(let words):
            let word = words.first { !facts.hasAnswer(to: $0) } ?? words[0]
            outcome.remedy = facts.remedy(forMissing: word)
        }
        // Without a leader, servers open no session, and most report only that they are not
        // serving.
        if outcome.remedy != nil, !facts.hasQuorum { outcome.remedy = "restore quorum first" }
        return outcome
    }

    /// All checks, in the order in which their findings are reported within each severity.
    package static let all = membership + disks + load + safety + isolation
}

extension DoctorCheck {
    /// Creates a check that examines each member's `mntr` values separately.
    /// `find` returns nil if nothing is wrong.
    static func ofValues(
        _ name: String, requires values: [String] = [],
        _ find:
            @escaping @Sendable (MemberFacts, EnsembleFacts) -> (
                Finding.Severity, problem: String, advice: String
            )?
    ) -> DoctorCheck {
        DoctorCheck(name, requires: values) { facts in
            let known = facts.members.filter { $0.now.values != nil }
            if known.isEmpty { return .lacking("mntr") }
            return .all(known.compactMap { find($0, facts) })
        }
    }
}

extension DoctorCheck {
    /// Judges a maximum or a mean since a server's start. The exit status is about the present, so the finding
    /// is a problem only if the same has happened during the examination.
    static func ofHistory(
        _ severity: Finding.Severity, isPresent: Bool, problem: String, advice: String
    ) -> (Finding.Severity, problem: String, advice: String) {
        if isPresent { return (severity, problem, advice) }
        return (
            .info, "\(problem) That was before this examination.",
            "\(advice) The server remembers it until a restart, or its /commands/stat_reset."
        )
    }
}

extension Double {
    /// The value rounded to an integer, for use in messages.
    var whole: String { "\(Int(rounded()))" }
}
