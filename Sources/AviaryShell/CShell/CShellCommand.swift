import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviarySystem

package struct CShellCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cshell",
        abstract: "The shell of ZooKeeper's C client, cli_mt, line for line.",
        discussion: """
            Reads commands from standard input and prints their results on standard error, as \
            cli_mt does; only 'myid' answers on standard output. 'create' gives a node the data \
            "new"; 'get' and 'ls' leave a watch. 'help' lists the commands. For people, 'aviary \
            shell' is better.

            Unlike cli_mt, it finishes each command before the next, and lacks the commands od, \
            reinit and reconfig.

            Examples:
              aviary cshell 127.0.0.1:2181
              aviary cshell -h zk1:2181,zk2:2181 -c 'get /foo'
              aviary cshell 127.0.0.1:2181 'cmd:create /foo'
              aviary cshell -s ca.pem,app.pem,app.pem -h 127.0.0.1:2281
              echo 'ls /' | aviary cshell 127.0.0.1:2181

            Exit status: 0 the shell ended normally, even if a command failed; 1 the session \
            expired, or authentication failed; 2 wrong usage.

            See docs/shell.md.
            """, helpNames: [.long])

    @Option(
        name: [.customShort("h"), .customLong("host")],
        help: ArgumentHelp("The servers, with commas between.", valueName: "host:port,…"))
    var host: String?

    @Option(
        name: [.short, .customLong("cmd")],
        help: ArgumentHelp("Run this command and exit.", valueName: "command"))
    var command: String?

    @Option(
        name: [.short, .customLong("ssl")],
        help: ArgumentHelp(
            "Connect with TLS, with these PEM files and the key's password.",
            valueName: "ca,certificate,key,password"))
    var ssl: String?

    @Flag(name: [.short, .customLong("readonly")], help: "Allow read-only servers.")
    var readOnly = false

    @Flag(help: "Print the mode of created nodes, as since 3.5.6: [/foo] node (mode: 0).")
    var modes = false

    @OptionGroup var sasl: SASLOptions

    @Argument(help: ArgumentHelp("The servers, and cmd:COMMAND.", valueName: "host:port,…"))
    var words: [String] = []

    func validate() throws {
        if host == nil && words.isEmpty {
            throw ValidationError("Name a server, as in: aviary cshell 127.0.0.1:2181")
        }
        if ssl != nil && tls == nil {
            throw ValidationError(
                "Write --ssl as ca,certificate,key,password; the password may be left out.")
        }
    }

    /// Source: zookeeper_init_ssl in the C client 3.9.5, which never verifies the host name.
    private var tls: ClientTLS? {
        let parts = (ssl ?? "").split(separator: ",", omittingEmptySubsequences: false).map(
            String.init)
        guard (3...4).contains(parts.count) else { return nil }
        let identity = ClientTLS.Source.files(
            certificate: parts[1], key: parts[2], password: parts.count > 3 ? parts[3] : nil)
        var tls = ClientTLS(authorities: .file(parts[0]), identity: identity)
        tls.checksHost = false
        return tls
    }

    func run() async throws {
        var rest = words[...]
        let servers = host ?? rest.removeFirst()
        var batch = command
        if let word = rest.first(where: { $0.hasPrefix("cmd:") }) {
            batch = String(word.dropFirst(4))
            writeToStandardError("Batch mode: '\(batch ?? "")'\n")
        }
        var configuration = ClientConfiguration()
        configuration.sessionTimeout = .seconds(30)
        configuration.allowsReadOnly = readOnly
        configuration.tls = tls
        configuration.use(try sasl.login())
        configuration.eventLoopGroup = ShellActor.eventLoops
        let (line, final, modes) = (batch, configuration, modes)
        let code = await ShellActor.run {
            await Self.run(servers, line, final, printsModes: modes)
        }
        if code != 0 { throw ExitCode(code) }
    }

    @ShellActor
    private static func run(
        _ servers: String, _ batch: String?, _ configuration: ClientConfiguration, printsModes: Bool
    ) async -> Int32 {
        let zk: ZooKeeper
        do throws(ClientError) {
            zk = try ZooKeeper(servers, configuration: configuration)
        } catch {
            writeToStandardError("aviary: \(error.message)\n")
            return 2
        }
        let shell = CShell(zk, printsModes: printsModes)
        if let batch { return await shell.run(lines: OneLine(batch)) }
        return await PipedLines.feed { await shell.run(lines: $0) }
    }
}

/// A line that was given on the command line.
@ShellActor
final class OneLine: LineSource {
    private var line: String?

    init(_ line: String) {
        self.line = line
    }

    func next(prompt: @escaping () -> String) async -> String? {
        defer { line = nil }
        return line
    }
}
