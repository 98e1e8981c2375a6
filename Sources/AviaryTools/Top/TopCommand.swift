import ArgumentParser
import AviaryCommandLine
package import AviaryLoad
import AviarySystem
import AviaryWire

struct TopCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "top",
        abstract: "Show which clients and paths cause the load, and why requests are slow.",
        discussion: """
            Asks every member, and merges the answers. One address is enough. On a terminal the \
            view is refreshed until you press q. Clients are counted exactly; paths and operations \
            are estimated from samples.

            REQS counts pings, and a multi as one request. EVENTS are the watch events that a \
            row's writes fired, and CONNS includes refused connections. The tables of paths and \
            operations lack failed writes and the replies to writes. The parts of MOSTLY are ranked \
            separately. A path with less than 5% of the load counts for its parent. A restart clears \
            the history. Apache's servers cannot be measured.

            A server answers administrators, and anyone if load is in its 4lw.commands.whitelist. \
            A server without that key also answers over loopback. See docs/monitor.md#who-causes-the-load.

            With --json there is one object: seconds (the period that the counts cover), \
            restricted (true if identities and private paths are hidden), members, top and slow. \
            Fields whose value is unknown are left out, and paths ignore a chroot. Each entry of \
            members has a name, and a problem if it was not measured. Its largestHolder is its \
            client with the most memory, with the fields client, bytes and watchBytes. top.client, \
            top.path and the other tables contain rows with name, share, exact (false if sampled), \
            counts, and the main client, path and operation. A row's client has session, host, \
            identity and tenant. Its counts are the period's work, requests, bytesIn, bytesOut, \
            events, errors and connects. Each entry of slow has time (in milliseconds since 1970), \
            member, client, operation, path, zxid, requestBytes, replyBytes, cause, pending (true \
            if still unanswered), and waits (in milliseconds, by cause and in total).

            Examples:
              aviary top zk1:2181
              aviary top zk1:2181 --by path --sort bytes --for 10m
              aviary top zk1:2181 --slow
              aviary top zk1:2181 --json | jq '.top.client[0]'

            Exit status: 0 all members were measured; 2 wrong usage, or no member was measured; \
            3 some members were not measured.
            """)

    private static let incomplete = ExitCode(3)

    @Argument(help: ArgumentHelp("The servers, instead of --server.", valueName: "host:port,…"))
    var servers: [String] = []

    @Option(help: "Show only this table. (default: client, path and operation)")
    var by: LoadRanking.Grouping?

    @Option(help: "The order of the rows.")
    var sort = LoadRanking.Measure.work

    @Option(help: "Count only the requests for this node and its descendants.")
    var path: String?

    @Option(
        name: .customLong("for"),
        help: ArgumentHelp("How far to look back, from 1s to 10m.", valueName: "duration"))
    var period = SecondsArgument(Int64(LoadQuery.defaultSeconds))

    @Flag(help: "Show only the slow requests of the last ten minutes.")
    var slow = false

    @Option(help: "The maximum number of rows in each table.")
    var rows = 20

    @Flag(help: "Print the tables once, as when the output is not a terminal.")
    var once = false

    @Flag(help: "Print one JSON object, and exit.")
    var json = false

    @OptionGroup var connection: AuthenticatedServers

    private var seconds: Int { Int(period.duration.components.seconds) }

    func validate() throws {
        guard (1...LoadQuery.maximumSeconds).contains(seconds) else {
            throw ValidationError("--for must be between 1s and 10m.")
        }
        guard rows > 0 else { throw ValidationError("--rows must be at least 1.") }
        if slow, by != nil { throw ValidationError("--slow cannot be combined with --by.") }
        let bytes = Array((path ?? "/").utf8)
        guard bytes.raw.isValidPath else {
            throw ValidationError(
                "--path must be an absolute path without a trailing slash, as in /app.")
        }
    }

    func run() async throws {
        var probe = try ServerProbe(connection, arguments: servers)
        probe.bypassesWhitelist = true
        let poller = await LoadPoller(probe, seconds: seconds)
        for assumption in poller.assumptions { writeToStandardError("aviary: \(assumption)\n") }
        let answers = await poller.poll()
        let groupings = slow ? [] : by.map { [$0] } ?? TopView.overview
        let view = TopView(groupings: groupings, measure: sort, subtree: path, limit: rows)
        let summary = view.summary(of: answers)
        if summary.members.allSatisfy({ $0.problem != nil }) {
            for member in summary.members {
                writeToStandardError("aviary: \(member.name) \(member.problem ?? "")\n")
            }
            throw ToolExit.unusable
        }
        if Terminal.isAttached, !once, !json {
            return await LiveTop(poller: poller, view: view, answers: answers).run()
        }
        let output = Output()
        for line in json ? [jsonLine(summary)] : view.lines(of: summary) { output.line(line) }
        try output.finish()
        if summary.members.contains(where: { $0.problem != nil }) { throw Self.incomplete }
    }
}

extension LoadRanking.Grouping: ExpressibleByArgument {}
extension LoadRanking.Measure: ExpressibleByArgument {}
