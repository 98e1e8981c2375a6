import ArgumentParser
import AviaryCommandLine
import AviarySystem
import AviaryWire
import Zab

/// The options with which the Helm chart's hooks and its test connect to the ensemble.
struct ChartJobOptions: ParsableArguments {
    @Option(help: ArgumentHelp("How long to keep trying.", valueName: "duration"))
    var timeout = SecondsArgument(240)

    @Option(
        help: ArgumentHelp(
            "A file with the superuser's password. It may be missing.", valueName: "file"))
    var passwordFile: String?

    @Argument(
        help: ArgumentHelp("The line of each pod, pod 0 first.", valueName: "N=host:2888:3888"))
    var lines: [String]

    private static let retryInterval = Duration.seconds(1)

    func connection(to members: [EnsembleConfiguration.Member]) throws -> AuthenticatedServers {
        try SuperuserAccess(passwordFile: passwordFile).connection(to: members.map(\.host))
    }

    /// Retries `body` until the timeout. Pods start and restart while a hook runs, so any failure
    /// other than a `ContainerError` or an exit code may be transient.
    ///
    /// - Parameter limit: an upper bound on the timeout.
    func retrying(
        within limit: Duration? = nil, _ body: (_ remaining: Duration) async throws -> Void
    ) async throws {
        let deadline = ContinuousClock.now + min(limit ?? timeout.duration, timeout.duration)
        var reported = ""
        while true {
            do {
                return try await body(deadline - .now)
            } catch  where !(error is ContainerError || error is ExitCode) {
                let reason = (error as? EnsembleRefusal)?.reason ?? "\(error)"
                if ContinuousClock.now > deadline { throw ToolExit.found("giving up: \(reason)") }
                if reason != reported { writeToStandardError("aviary: trying again: \(reason)\n") }
                reported = reason
                try await Task.sleep(for: Self.retryInterval)
            }
        }
    }

    /// Reconfigures the ensemble to the members that `target` computes from the current members.
    ///
    /// - Parameters:
    ///   - current: the pods that are currently running.
    ///   - isLeftToAgents: throws to have the attempt repeated.
    func reconfigure(
        _ current: PodList,
        to target: (EnsembleConfiguration) -> [EnsembleConfiguration.Member],
        unless isLeftToAgents: (PodSurvey) throws -> Bool
    ) async throws {
        try await retrying { remaining in
            let survey = await PodSurvey(current)
            if survey.serving.isEmpty { throw EnsembleRefusal(reason: survey.outage) }
            if try isLeftToAgents(survey) { return }
            let client = try EnsembleClient(connection(to: PodList(lines: lines).members))
            let run = try await EnsembleRun(
                .apply(target(client.read().members)), client, allowsSingleVoter: survey.hasAgents)
            try run.announce(asJSON: false)
            try await run.carryOut(catchUpLimit: remaining, asJSON: false)
        }
    }
}
