import AviaryClient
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

    /// What was assumed about the servers at guessed ports, as clauses.
    var assumptions: [String] { survey.servers.compactMap(\.facts.assumption) }

    func poll() async -> Answers {
        // A member that was named twice must not count twice.
        let isComplete = survey.configuration != nil && unreached.isEmpty
        let known = survey.servers.filter {
            let isRelayed = $0.facts.listedAs.map(survey.onlyRelayed.contains) ?? false
            return !isRelayed && (!isComplete || $0.facts.id != nil || $0.facts.reach == .answers)
        }
        let servers = known.uniqued { $0.facts.id.map { "\($0)" } ?? $0.facts.name }

        async let relayed = pollRelay()
        let answers: Answers = await servers.concurrentMap { server in
            guard server.facts.now.version?.isAviary != false else {
                return (
                    server.facts.name,
                    .problem(
                        "runs Apache ZooKeeper; its four letter word cons lists each client's requests"
                    )
                )
            }
            let answer = await probe.load(of: server.endpoint, seconds: seconds)
            guard case .problem(let problem) = answer, server.facts.reach != .answers else {
                return (server.facts.name, answer)
            }
            return (server.facts.name, .problem(problem + adviceOnTLS))
        }
        return answers + (await relayed) + unreached
    }

    /// The load of the members that only another member reaches.
    private func pollRelay() async -> Answers {
        guard let endpoint = survey.relay?.endpoint else { return [] }
        let answers = await survey.relayedAnswers(probe, loadSeconds: seconds)

        return survey.onlyRelayed.map { id -> (name: String, answer: LoadSummary.Answer) in
            guard let member = answers[id] else {
                return ("server \(id)", .problem("does not answer through \(endpoint.host)"))
            }
            let advice =
                "does not report its load through \(endpoint.host); add its client address to "
                + "--server, or load to the 4lw.commands.whitelist of both"
            return (member.name, member.now.load.map { .report($0) } ?? .problem(advice))
        }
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
            !survey.servers.contains { $0.facts.id == id } && !survey.onlyRelayed.contains(id)
        }.map { id -> (name: String, answer: LoadSummary.Answer) in
            if survey.down.contains(id) {
                return (
                    "server \(id)",
                    .problem("was not found, and cannot be reached on its election port")
                )
            }
            let reason = survey.failedGuesses[id] ?? "its client address is unknown"
            return ("server \(id)", .problem("was not found: \(reason)" + adviceOnTLS))
        }
    }
}
