import ArgumentParser
import AviaryCommandLine
import AviarySystem
import AviaryWire
import Zab

/// How the chart's hooks and its test reach the ensemble.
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

    /// With `AVIARY_CA`, the pods are reached by TLS.
    func connection(to members: [EnsembleConfiguration.Member]) throws -> AuthenticatedServers {
        let port = Environment["AVIARY_CA"] == nil ? PodList.clientPort : PodList.secureClientPort
        var arguments = ["--server", members.map { "\($0.host):\(port)" }.joined(separator: ",")]
        if let passwordFile, Files.exists(passwordFile) {
            var variables = ContainerVariables(["PASSWORD_FILE": passwordFile])
            arguments += [
                "--auth", "digest:\(SuperPassword.user):\(try variables.text("PASSWORD") ?? "")",
            ]
        }
        return try AuthenticatedServers.parse(arguments)
    }

    /// Pods start and restart while a hook runs, so every failure but a `ContainerError` may be
    /// transient.
    func retrying(_ body: (_ remaining: Duration) async throws -> Void) async throws {
        let deadline = ContinuousClock.now + timeout.duration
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

    /// Brings the ensemble to the members that `target` derives from the current ones.
    func reconfigure(
        _ pods: PodList, to target: (EnsembleConfiguration) throws -> [EnsembleConfiguration.Member]
    ) async throws {
        let client = try EnsembleClient(connection(to: pods.members))
        try await retrying { remaining in
            let run = try await EnsembleRun(.apply(target(client.read().members)), client)
            try run.announce(asJSON: false)
            try await run.carryOut(catchUpLimit: remaining, asJSON: false)
        }
    }
}
