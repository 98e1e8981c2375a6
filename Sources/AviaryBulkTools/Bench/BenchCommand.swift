import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviarySystem
import AviaryText

struct BenchCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "bench",
        abstract: "Measure any ZooKeeper server's throughput and latency.",
        discussion: """
            Measures any ZooKeeper server or ensemble. The run works below one node, \
            /aviary-bench-…, and removes it at the end, also after Ctrl-C.

            Without --rate, each connection keeps --depth requests in flight and sends the next \
            when one is answered. This measures the maximum throughput, and the latency under full \
            load. With --rate, requests are sent on a schedule whether or not the servers keep up, \
            and latency counts from the scheduled time, so that a pause of the server appears in \
            full, as it would to users (no coordinated omission). If the servers fall behind, up \
            to 10,000 requests queue on each connection. Requests that are never sent are reported \
            as missed, and the time that they waited counts as their latency.

            Percentiles have three significant digits. A request without an answer for 30 s counts \
            as an error.

            Workloads:
            \(BenchWorkload.allCases.map { "  \($0.rawValue): \($0.explanation)" }.joined(separator: "\n"))

            With --json there is one object: completed and throughput (operations within the \
            measured time, and per second), measured (operations whose latency is included, with \
            those missed), latencyMicroseconds (p50, p95, p99, p999, max, mean), kinds and \
            intervals (the same for each kind of request, and over time), errors, errorsByReason, \
            missed and isInterrupted. These describe the run: workload, servers, connections, depth, \
            nodes, dataLength, readPercent, operationsOfMulti, rate (null without --rate), \
            milliseconds (the measured time) and warmUpMilliseconds.

            Examples:
              aviary bench
                  Reads and writes on 127.0.0.1:2181 for ten seconds.
              aviary bench zk1:2181,zk2:2181,zk3:2181 --workload set --connections 64
                  Writes to an ensemble.
              aviary bench --workload get --rate 20000 --seconds 60 --svg latency.svg
                  The latency of reads at 20,000 per second, with a plot.
              aviary bench --workload connect --json
                  How many sessions can be opened, as a JSON object.

            Exit status: 0 success; 1 requests failed, or nodes could not be removed; 2 wrong \
            usage, or the servers cannot be reached or refuse access.
            """)

    @Argument(help: "The servers, in place of --server.")
    var servers: String?

    @Option(name: .shortAndLong, help: "The kind of requests.")
    var workload = BenchWorkload.mixed

    @Option(name: .shortAndLong, help: "The number of sessions.")
    var connections = 16

    @Option(name: .shortAndLong, help: "Requests in flight on each connection, without --rate.")
    var depth = 16

    @Option(name: .shortAndLong, help: "The number of nodes to read and write.")
    var nodes = 1000

    @Option(name: .long, help: "Bytes of data in each node.")
    var size = 100

    @Option(help: ArgumentHelp("The share of reads in mixed.", valueName: "percent"))
    var reads = 90

    @Option(help: ArgumentHelp("Writes in each multi.", valueName: "count"))
    var operations = 10

    @Option(
        name: .shortAndLong,
        help: ArgumentHelp("Operations per second over all connections.", valueName: "count"))
    var rate: Int?

    @Option(name: .shortAndLong, help: "The time to measure.")
    var seconds = SecondsArgument(10)

    @Option(
        help: ArgumentHelp("The time to send requests before measuring.", valueName: "duration"))
    var warmUp = SecondsArgument(1)

    @Option(
        help: ArgumentHelp(
            "The limit for the first connection. (default: 10, or 2 if nobody listens)",
            valueName: "duration"))
    var connectTimeout: SecondsArgument?

    @OptionGroup var connection: AuthenticatedServers

    @Flag(help: "Print one JSON object.")
    var json = false

    @Option(
        help: ArgumentHelp("Plot throughput and latency over time.", valueName: "file"),
        completion: .file(extensions: ["svg"]))
    var svg: String?

    func validate() throws {
        let bounds = [
            ("--connections", connections, 1...100_000), ("--depth", depth, 1...100_000),
            ("--nodes", nodes, 1...10_000_000), ("--size", size, 0...16_777_216),
            ("--reads", reads, 0...100), ("--operations", operations, 1...10_000),
            ("--rate", rate ?? 1, 1...10_000_000),
        ]
        for (name, value, range) in bounds where !range.contains(value) {
            throw ValidationError(
                "\(name) is \(value); write a number from \(range.lowerBound) to "
                    + "\(range.upperBound).")
        }
        guard seconds.nanoseconds >= 100_000_000 else {
            throw ValidationError("--seconds is too short to measure; write 0.1 or more.")
        }
    }

    func run() async throws {
        let plot = try svg.map { try PlotFile($0) }
        let plan = try plan()
        let result: BenchResult
        do throws(BenchFailure) {
            result = try await BenchRun(plan: plan, progress: BenchProgress(plan)).run()
        } catch {
            writeToStandardError("aviary: \(error.message)\n")
            throw error.exitCode
        }
        let output = Output()
        if json {
            output.json(result.json)
        } else {
            result.write(to: output)
        }
        try output.finish()
        try plot?.write(BenchPlot.svg(result))
        if let leftBehind = result.leftBehind { throw ToolExit.found(leftBehind) }
        if result.isInterrupted { throw BenchResult.interrupted }
        let errors = result.totals.errorCount
        if errors > 0 { throw ToolExit.found("\(Words.count(errors, "request")) failed") }
    }

    private func plan() throws -> BenchPlan {
        let options = try connection.options()
        let servers = options.encryption.servers(
            servers ?? options.namedServers, defaultHost: "127.0.0.1")
        return BenchPlan(
            servers: servers, workload: workload, connections: connections, depth: depth,
            nodes: nodes, size: size, readPercent: reads, operations: operations, rate: rate,
            warmUpNanoseconds: warmUp.nanoseconds, nanoseconds: seconds.nanoseconds,
            connectTimeout: connectTimeout.map { .nanoseconds($0.nanoseconds) } ?? .seconds(10),
            waitsForStart: connectTimeout != nil, tls: try options.encryption.tls(),
            sasl: try options.sasl.login(),
            credentials: options.credentials,
            sessionTimeout: options.namedSessionTimeout?.duration ?? .seconds(30))
    }
}

/// The file for the plot. It is opened before the benchmark runs, so that an unwritable path is
/// reported at once.
private struct PlotFile {
    private let path: String
    private let descriptor: Descriptor

    init(_ path: String) throws {
        self.path = path
        do throws(Errno) {
            descriptor = try Descriptor.open(path, .write)
        } catch {
            throw ToolExit.unusable("cannot write \(path): \(error)")
        }
    }

    func write(_ text: String) throws {
        defer { descriptor.close() }
        do throws(Errno) {
            try descriptor.write(Array(text.utf8))
            try descriptor.truncate(to: text.utf8.count)
        } catch {
            // A pipe cannot be truncated.
            if error != .invalidArgument {
                throw ToolExit.unusable("cannot write \(path): \(error)")
            }
        }
    }
}
