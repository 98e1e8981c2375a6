import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviaryDoctor
import AviaryText

package struct StatusCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Show whether each server is serving, with its role and last zxid.",
        discussion: """
            Sends srvr, which is always allowed, to each named Aviary or Apache server. That needs no \
            session, so it suits the health check of a container. A server whose disk is full or \
            hung does not count as serving. `aviary ensemble status` shows the other members too.

            With --json it prints one object per server: server, serves, mode (standalone, leader, follower, \
            observer, read-only), zxid, clients, version, reason if it is not serving, waiting if it says \
            why it has no leader, and otherLeaders if its ensemble has several leaders.

            The servers may belong to different ensembles. If several accept writes, the leaders' member \
            lists decide: an ensemble is split if two lists share a member, or if a listed member runs \
            standalone. A list that can be read neither with conf nor in a session counts as a split.

            Examples:
              aviary status
                  The server on this machine.
              aviary status zk1:2181,zk2:2181,zk3:2181
                  The servers of a connect string.
              aviary status zk1:2281 --ca ca.pem --cert app.pem
                  A TLS port.
              HEALTHCHECK CMD ["aviary", "status"]
                  In a Dockerfile.

            Exit status: 0 all are serving; 1 some are down, without quorum or cannot write, or \
            an ensemble is split; 2 wrong usage.
            """)

    @Flag(help: "Print one JSON object per line.")
    var json = false

    @Argument(help: ArgumentHelp("The servers, instead of --server.", valueName: "server"))
    var servers: [String] = []

    @OptionGroup var connection: AuthenticatedServers

    func run() async throws {
        let probe = try ServerProbe(connection, arguments: servers)
        var states = await probe.hosts.concurrentMap {
            await probe.status(of: .init(host: $0, isEncrypted: probe.isEncrypted))
        }
        if !writerIndices(among: states, at: probe.hosts).isEmpty {
            try await Task.sleep(for: ServerProbe.confirmationDelay)
            // Probe again, this time with server ids, to recognize a server that was named twice.
            states = await probe.hosts.concurrentMap {
                await probe.identify(.init(host: $0, isEncrypted: probe.isEncrypted)).facts
            }
        }
        states = await Array(zip(states, probe.hosts)).concurrentMap { state, host in
            await probe.addingWaitReason(
                to: state, at: .init(host: host, isEncrypted: probe.isEncrypted))
        }
        let writers = await writers(among: states, probe)
        let rivals = { (name: String) -> [String] in
            guard let own = writers.first(where: { "\($0.host)" == name }) else { return [] }
            return writers.filter { $0.host != own.host && $0.isRival(of: own) }.map {
                "\($0.host)"
            }
        }
        let split = writers.filter { !rivals("\($0.host)").isEmpty }
        let outsiders = await outsiders(among: states, probe)
        let output = Output()
        if json {
            for state in states { output.json(state.json(rivals: rivals(state.name))) }
        } else {
            print(states, outsiders: outsiders, to: output)
            if !split.isEmpty { output.line(output.bad(explanation(ofSplit: split))) }
        }
        try output.finish()
        if !split.isEmpty || states.contains(where: { $0.reasonNotServing != nil }) {
            throw ToolExit.found
        }
    }

    /// The positions of the leaders, and of any standalone servers listed along with a leader;
    /// empty unless there are at least two such servers.
    private func writerIndices(among states: [MemberFacts], at hosts: [Host]) -> [Int] {
        let leading = states.indices.filter { states[$0].now.mode == .leader }
        let distinct = leading.filter { index in
            !leading.contains { $0 < index && hosts[$0].isSame(as: hosts[index]) }
        }
        let standalone = leading.isEmpty ? [] : states.filter { $0.now.mode == .standalone }
        let names = (distinct.map { states[$0] }.distinctLeaders + standalone).map(\.name)
        return names.count > 1 ? names.compactMap(states.map(\.name).firstIndex) : []
    }

    private func writers(among states: [MemberFacts], _ probe: ServerProbe) async -> [Writer] {
        await writerIndices(among: states, at: probe.hosts).concurrentMap { index in
            let (host, sample) = (probe.hosts[index], states[index].now)
            if sample.mode == .standalone { return Writer(host: host, role: .standalone) }
            var list = sample.memberList
            if list == nil { list = await probe.members(at: host) }
            let members = list.map {
                MemberLocator(configuration: $0, source: host, isEncrypted: probe.isEncrypted)
            }
            return Writer(host: host, role: .leader(members))
        }
    }

    private func explanation(ofSplit writers: [Writer]) -> String {
        let names = writers.map { "\($0.host)" }.joined(separator: " and ")
        let areLeaders = writers.allSatisfy { if case .leader = $0.role { true } else { false } }
        let finding = "\(names) each \(areLeaders ? "lead" : "accept writes")"
        guard let unknown = writers.first(where: \.hasUnknownMembers) else {
            return "\(finding): \(EnsembleView.splitAdvice)"
        }
        return
            "\(finding), and may belong to one ensemble: the member list of \(unknown.host) cannot be "
            + "read. Add conf to its 4lw.commands.whitelist, or name one ensemble at a time"
    }

    /// The names of the unreachable servers that are known not to be members.
    private func outsiders(among states: [MemberFacts], _ probe: ServerProbe) async -> [String] {
        guard !json, states.contains(where: { $0.reach != .answers }),
            let index = states.firstIndex(where: { $0.now.mode != nil }),
            let members = await probe.identify(
                .init(host: probe.hosts[index], isEncrypted: probe.isEncrypted)
            ).facts.now.memberList
        else { return [] }
        let servers = await EnsembleSurvey(probe, members: members).servers.map(\.facts)
        var facts = EnsembleFacts(members: servers, seconds: 0)
        facts.configuration = members
        return servers.filter { $0.reach != .answers && facts.isOutsider($0) }.map(\.name)
    }

    private func print(_ states: [MemberFacts], outsiders: [String], to output: Output) {
        var table = TextTable([
            ("SERVER", .left), ("ROLE", .left), ("ZXID", .left), ("CLIENTS", .right),
            ("VERSION", .left),
        ])
        for state in states {
            guard let mode = state.now.mode else { continue }
            table.add([
                state.name, mode.rawValue, state.now.server["Zxid"] ?? "-",
                state.clients.map { "\($0)" } ?? "-", state.release ?? "-",
            ])
        }
        if states.contains(where: { $0.now.mode != nil }) {
            for line in table.lines(emphasize: output.bold) { output.line(line) }
        }
        for state in states {
            guard let reason = state.reasonNotServing else { continue }
            output.line(output.bad("\(state.name) \(reason)"))
            if outsiders.contains(state.name) {
                output.line(
                    "  it is not a member; update --server or servers.txt from `aviary ensemble status`"
                )
            }
            if let waiting = state.now.waiting { output.line("  \(waiting)") }
        }
    }
}

extension MemberFacts {
    /// Why the server is not serving, as a phrase to follow its name; nil if the server serves
    /// reads and writes.
    var reasonNotServing: String? {
        if let problem = reach.problem { return problem }
        if !now.isLogWritable { return now.diskProblem }
        if now.mode == nil { return "has no quorum, or is still starting" }
        return now.mode == .readOnly ? "has no quorum, and is read-only" : nil
    }

    /// The number of client connections, excluding the connection that sent `srvr`.
    fileprivate var clients: Int? {
        now.server["Connections"].flatMap { Int($0) }.map { max(1, $0) - 1 }
    }

    /// The server's version without the build information, which follows a comma.
    fileprivate var release: String? {
        now.server["Zookeeper version"].map { String($0.prefix { $0 != "," }) }
    }

    fileprivate func json(rivals: [String]) -> JSONObject {
        [
            "server": name, "serves": reasonNotServing == nil, "mode": now.mode?.rawValue,
            "zxid": now.server["Zxid"], "clients": clients, "version": release,
            "reason": reasonNotServing, "waiting": now.waiting,
            "otherLeaders": rivals.isEmpty ? nil : rivals,
        ]
    }
}
