import ArgumentParser
import AviaryClient
import AviaryRecipes
import MidoNetStorage
import Shared

struct Run: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Run a demo cloud, or one host's agent.")

    @OptionGroup var client: ClientOptions
    @OptionGroup var listen: ListenOption
    @OptionGroup(title: "Real packets") var datapath: DatapathOptions

    @Option(help: "Run only the agent of this host.")
    var host: String?

    @Option(help: "The address that other agents send to, if it differs from --listen.")
    var tunnelAddress: String?

    @Option(help: "The agent's session timeout, in seconds.")
    var sessionTimeout = 30.0

    @Option(help: "The same for its containers.")
    var failFastTimeout = 5.0

    @Option(
        help:
            "For how many seconds it continues without the ensemble; by default the session timeout."
    )
    var grace: Double?

    @Option(
        help: ArgumentHelp(
            "Redis or Valkey for flow state, as redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE].",
            discussion: "Without it, flow state goes to ZooKeeper, which suits only a small cloud.",
            valueName: "url"))
    var flowStore: String?

    @Flag(help: "Start the agent again when it loses its session, instead of exiting.")
    var restart = false

    @Flag(help: "Control the host's virtual machines from standard input, and print their packets.")
    var interactive = false

    func validate() throws {
        if host != nil, client.server == nil {
            throw ValidationError("--host needs --server: the ensemble of the other agents")
        }
        if sessionTimeout == 0 || failFastTimeout == 0 {
            throw ValidationError("a timeout must be positive")
        }
        // Not ArgumentParser's message, which would repeat the password.
        if let flowStore, RedisURL(argument: flowStore) == nil {
            throw ValidationError(
                "--flow-store takes redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE]; TLS is not supported"
            )
        }
        if datapath.tap, host == nil || interactive {
            throw ValidationError("--tap needs --host, and excludes --interactive")
        }
        if interactive, host == nil { throw ValidationError("--interactive needs --host") }
        if let host, host.isEmpty || host.contains(where: ",/".contains) {
            throw ValidationError("--host must be a name without commas and slashes")
        }
        for seconds in [sessionTimeout, failFastTimeout, grace ?? 0]
        where !(0...1e6).contains(seconds) {
            throw ValidationError("\(seconds) is not a valid number of seconds")
        }
    }

    func run() async throws {
        do {
            try await untilInterrupted { try await client.withServers(run) }
        } catch let loss as SessionGuard.Loss {
            say("the others have taken this agent for dead: \(loss)")
            // MidoNet's 7453 and 7454, as a shell sees them.
            throw ExitCode(loss == .graceExpired ? 29 : 30)
        } catch Agent.Failure.hostTaken(let host) {
            say("another agent runs for \(host); end it, or take another name")
            throw ExitCode(1)
        }
    }

    private func run(with servers: Servers) async throws {
        let journal = Journal()
        let display: @Sendable () async throws -> Void = { try await Display.run(servers, journal) }
        var settings = Agent.Settings(
            sessionTimeout: .seconds(sessionTimeout), failFastTimeout: .seconds(failFastTimeout),
            grace: grace.map { .seconds($0) }, listen: listen.address,
            flowStore: flowStore.flatMap(RedisURL.init), usesTAPDevices: datapath.tap,
            mtu: datapath.mtu, containerCommands: try datapath.commands())
        guard let host else {
            let cloud = Cloud(
                servers: servers, root: MidoNet.root, journal: journal, settings: settings)
            return try await first(display, cloud.run)
        }
        settings.tunnelAddress = tunnelAddress
        if flowStore == nil {
            say(
                "without --flow-store, the whole cloud can sustain only about 80 new connections a second"
            )
        }
        let machine = Hypervisor(
            host: host, servers: servers, settings: settings, restartsAgent: restart,
            report: { if interactive || datapath.tap { say($0) } else { journal.add($0) } })
        if datapath.tap {
            try await machine.run { _ in try await untilCancelled() }
        } else if interactive {
            let console = Console()
            try await first(console.run, { try await machine.run(beside: console.attach) })
        } else {
            try await first(
                display, { try await machine.run { try await VirtualMachines(agent: $0).run() } })
        }
    }
}
