import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviaryText

package struct StatusCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Say of each server whether it serves, its role and how far it is.",
        discussion: """
            Asks each SERVER, of any make, with the word srvr, which is always allowed. No session is \
            opened, and no other program is needed, so it is a health check for containers.

            With --json there is an object for each server, on a line of its own: server, serves, mode \
            (standalone, leader, follower, observer, read-only), zxid, clients, version, and reason if \
            it does not serve.

            Examples:
              aviary status
                  The server on this machine.
              aviary status zk1:2181,zk2:2181,zk3:2181
                  An ensemble, as clients name it.
              aviary status zk1:2281 --ca ca.pem --cert app.pem
                  A port with TLS.
              HEALTHCHECK CMD ["aviary", "status"]
                  In a Dockerfile.

            Exit status: 0 all serve; 1 some do not, or are read-only; 2 wrong use.
            """)

    @Flag(help: "One JSON object a line.")
    var json = false

    @Argument(
        help: ArgumentHelp("The servers; the port is 2181 if none is given.", valueName: "server"))
    var servers = ["localhost:2181"]

    @OptionGroup var encryption: ClientEncryption

    private func hosts() throws -> [Host] {
        do throws(ClientError) {
            return try ConnectString(servers.joined(separator: ",")).hosts
        } catch {
            throw ValidationError(error.cause)
        }
    }

    func validate() throws { _ = try hosts() }

    func run() async throws {
        let hosts = try hosts()
        let tls = try encryption.tls()
        var transport = Transport.tcp
        do throws(ClientError) {
            if let tls { transport = try .tls(tls) }
        } catch {
            throw ToolExit.unusable(error.cause)
        }
        let found = await withTaskGroup(of: (Int, ServerStatus).self) { [transport] group in
            for (index, host) in hosts.enumerated() {
                group.addTask { (index, await ServerStatus(of: host, over: transport)) }
            }
            return await group.reduce(into: []) { $0.append($1) }
        }
        let states = found.sorted { $0.0 < $1.0 }.map(\.1)
        let output = Output()
        if json {
            for state in states { output.json { state.write(to: &$0) } }
        } else {
            ServerStatus.print(states, to: output)
        }
        try output.finish()
        if !states.allSatisfy(\.serves) { throw ToolExit.found }
    }
}

/// What a server answers to `srvr`.
struct ServerStatus: Sendable {
    let host: Host
    /// By the names before the colons, as in `Mode: leader`.
    private let fields: [String: String]
    /// Why there are none.
    private let reason: String?

    init(of host: Host, over transport: Transport) async {
        self.host = host
        let answer: String
        do throws(ConnectionFailure) {
            answer = try await FourLetterQuestion(
                host: host.name, port: host.port, over: transport
            ).answer(to: "srvr")
        } catch {
            fields = [:]
            reason = error.description
            return
        }
        var fields: [String: String] = [:]
        for line in answer.split(whereSeparator: \.isNewline) {
            guard let colon = line.firstIndex(of: ":") else { continue }
            fields[String(line[..<colon])] = String(
                line[line.index(after: colon)...].drop { $0 == " " })
        }
        self.fields = fields
        if fields["Mode"] != nil {
            reason = nil
        } else if answer.contains("not currently serving") {
            reason = "has no quorum, or is still starting"
        } else {
            let failure: ConnectionFailure = answer.isEmpty ? .closed : .unreadable
            reason = failure.description
        }
    }

    private var mode: String? { fields["Mode"] }
    /// Without the connection that asked.
    private var clients: Int? { fields["Connections"].flatMap { Int($0) }.map { max(0, $0 - 1) } }

    var serves: Bool { mode != nil && mode != "read-only" }

    /// Without the build, which follows a comma.
    private var version: String? {
        fields["Zookeeper version"].map { String($0.prefix { $0 != "," }) }
    }

    static func print(_ states: [ServerStatus], to output: Output) {
        var table = TextTable([
            ("SERVER", .left), ("ROLE", .left), ("ZXID", .left), ("CLIENTS", .right),
            ("VERSION", .left),
        ])
        for state in states where state.mode != nil {
            table.add([
                "\(state.host)", state.mode ?? "-", state.fields["Zxid"] ?? "-",
                state.clients.map { "\($0)" } ?? "-", state.version ?? "-",
            ])
        }
        if states.contains(where: { $0.mode != nil }) {
            for line in table.lines(emphasize: output.bold) { output.line(line) }
        }
        for state in states {
            if let reason = state.reason { output.line(output.bad("\(state.host) \(reason)")) }
        }
    }

    func write(to json: inout JSONWriter) {
        json.beginObject()
        json.add("server", host.description)
        json.add("serves", serves)
        if let mode { json.add("mode", mode) }
        if let zxid = fields["Zxid"] { json.add("zxid", zxid) }
        if let clients { json.add("clients", clients) }
        if let version { json.add("version", version) }
        if let reason { json.add("reason", reason) }
        json.endObject()
    }
}
