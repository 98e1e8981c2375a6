import ArgumentParser
import AviaryCommandLine
import AviaryConfiguration
import AviaryText

struct ShedClientsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "shed",
        abstract: "Close connections, so that their clients move to other members.",
        discussion: """
            Each client connects to a server from its connect string, and keeps its session. Its \
            requests in flight fail with a connection loss. The caller must be an administrator.

            Examples:
              aviary shed zk1:2181 --percentage 30 --auth digest:super:secret
              aviary shed --session 0x200001f2a6b0004 --client-dir orders/clients/admin

            Exit status: 0 every server has obeyed, even if no connection matched; 2 wrong usage, or \
            a server has not.
            """)

    @Argument(help: ArgumentHelp("The servers, instead of --server.", valueName: "host:port,…"))
    var servers: [String] = []

    @Option(help: "The share of the connections to close. (default: 100 with --session or --host)")
    var percentage: Int?

    @Option(help: ArgumentHelp("Only this session, as aviary top shows it.", valueName: "id"))
    var session: String?

    @Option(help: ArgumentHelp("Only the clients at this IP address.", valueName: "address"))
    var host: String?

    @OptionGroup var connection: AuthenticatedServers

    private var query: ShedQuery { ShedQuery(percentage: percentage, session: session, host: host) }

    func validate() throws {
        if percentage == nil, session ?? host == nil {
            throw ValidationError("Choose the connections with --percentage, --session or --host.")
        }
        do {
            _ = try query.order()
        } catch {
            throw ValidationError("\(error.reason).")
        }
    }

    func run() async throws {
        let probe = try ServerProbe(connection, arguments: servers)
        if session ?? host == nil, probe.hosts.count > 1 {
            throw ToolExit.unusable("name the one member that is to lose this share of its clients")
        }
        let order = ServerOrder(word: .shed, query: query)
        try await order.send(with: probe) {
            ["closed \(Words.count($0.connectionsShed ?? 0, "connection"))"]
        }
    }
}
