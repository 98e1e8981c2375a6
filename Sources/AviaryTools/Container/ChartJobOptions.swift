import ArgumentParser
import AviaryCommandLine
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

    func connection(to members: [EnsembleConfiguration.Member]) throws -> AuthenticatedServers {
        try SuperuserAccess(passwordFile: passwordFile).connection(to: members.map(\.host))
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
        try await JobAttempts.run(for: timeout.duration) { attempts in
            let survey = await PodSurvey(current)
            if survey.serving.isEmpty { throw EnsembleRefusal(reason: survey.outage) }

            // Without their reports, pods seem to have no agents, and to be the listed voters.
            try attempts.rely(on: survey.missingReports)
            if try isLeftToAgents(survey) { return }

            let client = try EnsembleClient(connection(to: PodList(lines: lines).members))
            let run = try await EnsembleRun(
                .apply(target(client.read().members)), client, allowsSingleVoter: survey.hasAgents)
            try run.announce(asJSON: false)
            try await run.carryOut(catchUpLimit: attempts.deadline - .now, asJSON: false)
        }
    }
}
