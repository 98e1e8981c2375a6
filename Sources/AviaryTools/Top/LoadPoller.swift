import AviaryDoctor
import AviaryLoad
import AviaryText
import AviaryWire
import Zab

/// Asks every member of an ensemble for its load.
struct LoadPoller: Sendable {
    typealias Answers = [(name: String, answer: LoadSummary.Answer)]

    private let probe: ServerProbe
    private let seconds: Int
    private let survey: EnsembleSurvey

    init(_ probe: ServerProbe, seconds: Int) async {
        self.probe = probe
        self.seconds = seconds
        survey = await EnsembleSurvey(probe)
    }

    /// Looks for the members again, and keeps the known ones if the member list cannot be read.
    func refreshed() async -> LoadPoller {
        let next = await LoadPoller(probe, seconds: seconds)
        return next.survey.configuration == nil && survey.configuration != nil ? self : next
    }

    func poll() async -> Answers {
        // A member that was named twice must not count twice.
        var seen = Set<String>()
        let isComplete = survey.configuration != nil && unreached.isEmpty
        let known = survey.servers.filter {
            !isComplete || $0.facts.id != nil || $0.facts.reach == .answers
        }
        let servers = known.filter {
            seen.insert($0.facts.id.map { "\($0)" } ?? $0.facts.name).inserted
        }
        let answers: Answers = await servers.concurrentMap { server in
            guard server.facts.now.version?.isAviary != false else {
                return (
                    server.facts.name,
                    .problem("runs Apache ZooKeeper; its word cons lists each client's requests")
                )
            }
            let answer = await probe.load(of: server.endpoint, seconds: seconds)
            guard case .problem(let problem) = answer, server.facts.reach != .answers else {
                return (server.facts.name, answer)
            }
            return (server.facts.name, .problem(problem + adviceOnTLS))
        }
        return answers + unreached
    }

    /// The members of a secured ensemble usually accept plaintext only from their own machines.
    private var adviceOnTLS: String {
        let hasTLS = survey.servers.contains { $0.facts.now.setting("secureClientPort") ?? 0 > 0 }
        return hasTLS && !probe.isEncrypted
            ? "; the ensemble has TLS, so try --client-dir instead of an address" : ""
    }

    private var unreached: Answers {
        guard let configuration = survey.configuration else {
            let hasOthers = survey.servers.contains {
                $0.facts.reach == .answers && $0.facts.now.mode != .standalone
            }
            return hasOthers
                ? [
                    (
                        "any other member",
                        .problem(
                            "is unknown, since reading the member list needs a quorum, and conf in the whitelist or a login"
                        )
                    )
                ] : []
        }
        return configuration.members.map(\.id).filter { id in
            !survey.servers.contains { $0.facts.id == id }
        }.map { id in
            (
                "server \(id)",
                .problem(
                    "was not found: \(survey.failedGuesses[id] ?? "its client address is unknown")"
                        + adviceOnTLS)
            )
        }
    }
}
