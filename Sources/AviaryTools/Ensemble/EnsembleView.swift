import AviaryClient
import AviaryCommandLine
import AviarySystem
import AviaryText
import AviaryWire
import Zab

/// The members as the ensemble has them, and what each says of itself.
struct EnsembleView: Sendable {
    struct State: Sendable {
        /// `leader`, `follower`, `observer`; nil if it does not serve.
        var mode: String?
        var zxid: Zxid?
    }

    let configuration: EnsembleConfiguration
    /// Those that answer.
    let states: [ServerID: State]

    /// What a member says at the port without TLS that its line names.
    static func state(of member: EnsembleConfiguration.Member) async -> State? {
        guard let client = member.clientAddress, let host = member.addresses.first?.host else {
            return nil
        }
        let isEverywhere = HostText.isWildcard(canonical: client.host)
        return await state(
            by: FourLetterQuestion(host: isEverywhere ? host : client.host, port: client.port))
    }

    /// What a server answers to `srvr`, which every server does.
    private static func state(by question: FourLetterQuestion) async -> State? {
        guard let answer = await question.ask("srvr") else { return nil }
        var state = State()
        for line in answer.split(separator: "\n") {
            if line.hasPrefix("Mode: ") { state.mode = String(line.dropFirst("Mode: ".count)) }
            if line.hasPrefix("Zxid: 0x") {
                state.zxid = Int64(line.dropFirst("Zxid: 0x".count), radix: 16).map { Zxid($0) }
            }
        }
        return state
    }

    /// Returns when a server that is to be added listens. It may have been started just now.
    static func waitUntilListening(_ newcomer: EnsembleConfiguration.Member) async throws {
        guard let address = newcomer.addresses.first else { return }
        let question = FourLetterQuestion(host: address.host, port: address.electionPort)
        for attempt in 0..<longestStartSeconds * 5 {
            if await question.canConnect() { return }
            if attempt == 5 {
                writeToStandardError("waiting for server \(newcomer.id) to listen\n")
            }
            try await Task.sleep(for: .milliseconds(200))
        }
        throw EnsembleRefusal(
            reason:
                "server \(newcomer.id) cannot be reached; start it with this line and those of the "
                + "members in its zoo.cfg, and check that its ports are open")
    }

    private static let longestStartSeconds = 10

    /// Whether a member leads or follows, so that it could decide.
    func takesPart(_ id: ServerID) -> Bool { states[id]?.mode != nil }

    var leader: ServerID? { states.first { $0.value.mode == "leader" }?.key }

    /// Whether a member has one of a newcomer's addresses; those of one machine count here.
    func shares(_ member: EnsembleConfiguration.Member) -> Bool {
        let own = Set(member.endpoints(withLocal: true))
        return configuration.members.contains {
            !own.isDisjoint(with: $0.endpoints(withLocal: true))
        }
    }

    // MARK: Showing

    /// Members of which the list does not say where to ask them.
    private var unknown: [ServerID] {
        configuration.members.filter { $0.clientAddress == nil && states[$0.id] == nil }.map(\.id)
    }

    private var spare: Int {
        let voters = configuration.voters
        return (voters.count - 1) / 2 - voters.count { !takesPart($0) }
    }

    func print(to output: Output) {
        var table = TextTable([
            ("ID", .right), ("ROLE", .left), ("STATE", .left), ("ZXID", .left), ("PEERS", .left),
            ("CLIENTS", .left),
        ])
        for member in configuration.members {
            let state = states[member.id]
            table.add([
                "\(member.id)", member.isObserver ? "observer" : "voter",
                state.map { $0.mode ?? "looking" }
                    ?? (unknown.contains(member.id) ? "not known" : "no answer"),
                state?.zxid.map(\.description) ?? "-", member.peersText, member.clientsText,
            ])
        }
        for line in table.lines(emphasize: output.bold) { output.line(line) }
        let voters = configuration.voters.count
        guard unknown.isEmpty else {
            output.line(
                "\(voters) voters; name each server's port in -server, or add it to the members' lines "
                    + "(server.1=host:2888:3888;2181), to see how they are")
            return
        }
        guard configuration.groups.isEmpty else { return }
        let failures = spare > 0 ? "\(spare) more may fail" : "no more may fail"
        output.line("\(voters) \(voters == 1 ? "voter" : "voters"); \(failures)")
    }

    func write(to json: inout JSONWriter) {
        json.beginObject()
        json.add("version", hexadecimal: UInt64(bitPattern: configuration.version.rawValue))
        json.add("voters", configuration.voters.count)
        json.add("mayFail", max(0, spare))
        json.beginArray("members")
        for member in configuration.members {
            json.beginObject()
            json.add("id", member.id.rawValue)
            json.add("role", member.isObserver ? "observer" : "participant")
            json.add("mode", states[member.id].map { $0.mode ?? "looking" } ?? "unknown")
            if let zxid = states[member.id]?.zxid {
                json.add("zxid", hexadecimal: UInt64(bitPattern: zxid.rawValue))
            }
            json.add("peers", member.peersText)
            json.add("clients", member.clientsText)
            json.endObject()
        }
        json.endArray()
        json.endObject()
    }
}

extension EnsembleConfiguration.Member {
    /// Nil as well if several could be it.
    fileprivate func host(among hosts: [Host]) -> Host? {
        let own = hosts.filter { host in
            addresses.contains { $0.host == HostText.canonical(host.name) }
        }
        return own.count == 1 ? own[0] : nil
    }

    fileprivate var peersText: String {
        addresses.map { HostText.text($0.host, ports: $0.quorumPort, $0.electionPort) }
            .joined(separator: "|")
    }

    fileprivate var clientsText: String {
        clientAddress.map { HostText.text($0.host, ports: $0.port) } ?? "-"
    }
}

extension EnsembleView {
    /// - Parameter servers: with which the session was opened.
    init(_ zk: ZooKeeper, _ servers: ServerOptions) async throws {
        let text = try await zk.getConfig().data
        guard !text.isEmpty else {
            throw EnsembleRefusal(
                reason:
                    "\(servers.server) is a standalone server; to grow it, add a server line for itself and "
                    + "standaloneEnabled=false to its zoo.cfg, and restart it")
        }
        do throws(MemberLine.Mistake) {
            configuration = try EnsembleConfiguration(received: ByteString(text))
        } catch {
            throw EnsembleRefusal(reason: "the ensemble's configuration \(error.reason)")
        }
        let members = configuration.members
        let named = try ConnectString(servers.server).hosts
        let transport = try servers.encryption.tls().map { try Transport.tls($0) }
        states = await withTaskGroup(of: (ServerID, State?).self) { group in
            for member in members {
                group.addTask {
                    if let state = await Self.state(of: member) { return (member.id, state) }
                    guard let transport, let host = member.host(among: named) else {
                        return (member.id, nil)
                    }
                    let question = FourLetterQuestion(
                        host: host.name, port: host.port, over: transport)
                    return (member.id, await Self.state(by: question))
                }
            }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
    }
}
