import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviarySystem

package struct ShellCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "shell",
        abstract: "Read and change nodes, with the commands of zkCli.sh.",
        discussion: """
            Without a command, reads commands: from the terminal with history (up and down, \
            Ctrl-R), completion of commands and of paths that exist (Tab), and a prompt that shows \
            server and session; or from a pipe or a file, line by line. With a command, runs it \
            and ends. The commands, options, output and exit codes are those of ZooKeeper's \
            zkCli.sh, and some more: tree, du, find, watch, export, import, help.

            The interactive shell keeps its history in ~/.aviary_history, without the credentials \
            of addauth and connect. The environment variable AVIARY_HISTORY specifies another file, \
            and an empty value turns the history off.

            With --json there is one object per line. A node's value is in the field base64. The \
            field data contains it as text, or null if it is binary. Both are null if the node has no \
            value. Zxids and session ids are strings that begin with 0x. Errors are objects on \
            standard error, with a message and an exitStatus. A failed request adds error, code and \
            path.

            The JSON fields depend on the command:
              get, config, reconfig  path, data, base64, stat
              config -c              connect
              ls                     path, children, stat
              ls -R, find            path
              stat, set, setAcl      path, stat
              getAcl                 path, acl (permissions, scheme, id), stat
              create                 created (the path)
              tree                   path, and the fields of stat
              du                     path, nodes, bytes
              watch                  event, path, time, and zxid if known
              a triggered watch      event, path, zxid
              getAllChildrenNumber   path, descendants
              getEphemerals          ephemerals
              whoami                 identities (scheme, id)
              listquota              quota, then an object with used
              deleteall, import      message
              deleteall --dry-run    path, wouldDelete

            With --json, sync, version and printwatches print their text in a field of the same \
            name. delete, addauth, setAcl -R, setquota, delquota, addWatch and removewatches print \
            done. A stat has czxid, mzxid, pzxid, ctime, mtime, version, cversion, aversion, \
            ephemeralOwner, dataLength and numChildren.

            Exit status: 0 success; 1 the command failed; 2 wrong usage; 127 unknown command. With \
            commands from standard input, it is the status of the last one.

            Examples:
              aviary shell
                  Connect to localhost:2181; 'help' lists the commands.
              aviary shell -server zk1:2181,zk2:2181/app ls -s /
                  One command, every path below /app.
              aviary shell --table ls /
                  For people; --json for programs.
              aviary shell get --raw /settings > settings
                  The data and nothing else.
              aviary shell create --parents --file settings /app/settings
                  A new node with a file's contents; --file - reads standard input.
              aviary shell watch /members -r
                  Print every change below /members as it comes.
              aviary shell -server zk1:2281 --ca ca.pem --cert app.pem
                  With TLS, as the client whose certificate and key are in app.pem.
              aviary shell --client-dir orders/clients/admin
                  With the servers and certificate of a client that `aviary init` created.
              aviary shell help find
                  A command's description and options.

            See docs/shell.md.
            """)

    @OptionGroup var connection: AuthenticatedServers

    @Option(
        name: [.customLong("timeout"), .customLong("timeout", withSingleDash: true)],
        help: ArgumentHelp(
            "The session timeout; without a unit in milliseconds, as in zkCli.sh.", valueName: "ms"),
        transform: { text in
            guard let timeout = SecondsArgument(argument: Int(text) == nil ? text : text + "ms"),
                text.last?.isLetter == true || Int(text) != nil
            else { throw ValidationError("write milliseconds, or a duration such as 30s") }
            return timeout
        })
    var timeout: SecondsArgument?

    @Flag(name: [.customShort("r"), .customLong("read-only")], help: "Allow read-only servers.")
    var readOnly = false

    @Flag(
        name: [
            .customLong("waitforconnection"),
            .customLong("waitforconnection", withSingleDash: true),
        ],
        help: "Wait for a connection until the session timeout, instead of 5 seconds.")
    var waitsForConnection = false

    @Flag(help: "Print one JSON object per line.")
    var json = false

    @Flag(help: "Print tables, with data in quotes.")
    var table = false

    @Flag(name: [.customShort("q"), .long], help: "Do not print connection events.")
    var quiet = false

    @Argument(
        parsing: .captureForPassthrough,
        help: ArgumentHelp("A command and its arguments.", valueName: "command"))
    var words: [String] = []

    private static let helpWords: Set<String> = ["--help", "-h", "-help"]
    /// Options that may also follow the command. Each takes a value, and none clashes with a
    /// command's own options.
    private static let connectionOptions: Set<Substring> = [
        "--server", "--client-dir", "--ca", "--cert", "--key", "--key-password-file", "--auth",
        "--client-configuration", "--session-timeout", "--keytab", "--principal",
        "--server-principal", "--sasl-user", "--sasl-password-file",
    ]

    private var timeoutMilliseconds: Int {
        let named = timeout ?? connection.servers.namedSessionTimeout
        return Int((named ?? SecondsArgument(30)).nanoseconds / 1_000_000)
    }

    /// The command line with the connection options moved to the front; nil if they are already
    /// there.
    private func reorderedArguments() -> [String]? {
        var (options, command) = ([String](), [String]())
        var rest = words[...]
        while rest.first != "--", let word = rest.popFirst() {
            if word == "--kerberos" {
                options.append(word)
                continue
            }
            guard Self.connectionOptions.contains(word.prefix { $0 != "=" }) else {
                command.append(word)
                continue
            }
            options.append(word)
            if !word.contains("="), let value = rest.popFirst() { options.append(value) }
        }
        if options.isEmpty { return nil }
        return CommandLine.arguments.dropFirst(2).dropLast(words.count) + options + command + rest
    }

    func validate() throws {
        if json && table { throw ValidationError("Only one of --json and --table.") }
        // Any option before the command must be one of the shell's own.
        if let first = words.first, first.hasPrefix("-"), !Self.helpWords.contains(first) {
            throw ValidationError("Unknown option '\(first)'.")
        }
        if timeoutMilliseconds < 1 {
            throw ValidationError("-timeout is in milliseconds, 1 or more.")
        }
    }

    func run() async throws {
        if let first = words.first, Self.helpWords.contains(first) {
            throw CleanExit.helpRequest(self)
        }
        if let arguments = reorderedArguments() { return try await Self.parse(arguments).run() }
        let servers = try connection.options()
        let server = servers.server
        var settings = Shell.Settings()
        settings.credentials = servers.credentials
        settings.connectString = server
        settings.timeoutMilliseconds = timeoutMilliseconds
        settings.allowsReadOnly = readOnly
        settings.tls = try servers.encryption.tls()
        settings.sasl = try servers.sasl.login()
        settings.waitsForConnection = waitsForConnection
        settings.form = json ? .json : table ? .table : .plain
        settings.isInteractive = words.isEmpty
        let isTerminal = Terminal.isAttached
        let isRaw = words.first == "get" && words.contains("--raw")
        settings.isQuiet = quiet || isRaw || (words.isEmpty && isTerminal)
        if !settings.isQuiet && settings.form == .plain {
            writeToStandardOutput("Connecting to \(ConnectString.shown(server))\n")
        }
        let (final, words) = (settings, words)
        let code = await ShellActor.run {
            await Self.run(final, words, isTerminal: isTerminal)
        }
        if code != 0 { throw ExitCode(code) }
    }

    @ShellActor
    private static func run(
        _ settings: Shell.Settings, _ words: [String], isTerminal: Bool
    ) async -> Int32 {
        let shell = Shell(settings)
        if !words.isEmpty { return await shell.run(words: words) }
        if isTerminal {
            writeToStandardOutput(
                "Aviary shell \(AviaryVersion.number). 'help' lists the commands, Tab completes, "
                    + "Ctrl-D leaves.\n")
            let editor = LineEditor(shell.console, ShellCompletion(shell))
            shell.input = editor
            return await shell.run(lines: editor)
        }
        if !settings.isQuiet && settings.form == .plain {
            writeToStandardOutput("Welcome to ZooKeeper!\nJLine support is disabled\n")
        }
        return await PipedLines.feed { await shell.run(lines: $0) }
    }
}
