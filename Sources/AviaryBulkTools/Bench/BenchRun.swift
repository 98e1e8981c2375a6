import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviarySystem
import AviaryText
import AviaryWire
import UnixSignals

/// An error that ends a benchmark without a result.
struct BenchFailure: Error {
    /// The failure and its remedy, in one line.
    let message: String
    var exitCode = ToolExit.unusable

    static let interrupted = BenchFailure(
        message: "interrupted before anything was measured", exitCode: BenchResult.interrupted)
}

/// A benchmark's results.
struct BenchResult: Sendable {
    let plan: BenchPlan
    let totals: BenchRecorder.Totals
    let intervals: [BenchInterval]
    /// The length of the measurement.
    let nanoseconds: Int64
    var isInterrupted = false
    /// Why nodes were left behind, and what to do about it.
    var leftBehind: String?

    /// The shell's status for a program that SIGINT terminated.
    static let interrupted = ExitCode(130)

    var throughput: Double {
        nanoseconds > 0 ? Double(totals.completed) * 1e9 / Double(nanoseconds) : 0
    }
}

/// One benchmark run: connects, creates the nodes, measures, and deletes the nodes again.
struct BenchRun: Sendable {
    let plan: BenchPlan
    let progress: BenchProgress

    func run() async throws(BenchFailure) -> BenchResult {
        do {
            return try await ZooKeeper.withSession(
                plan.servers, configuration: plan.clientConfiguration
            ) { zk in
                _ = try await untilSignal(Self.signals()) { try await connect(zk) }
                // From here on signals are trapped, so that the nodes are always removed.
                let signals = await Self.signals()
                let nodes = try await makeRoot(zk)
                return try await run(nodes, zk, signals)
            }
        } catch let failure as BenchFailure {
            throw failure
        } catch {
            throw BenchFailure(message: "\(error)")
        }
    }

    private static func signals() async -> UnixSignalsSequence {
        await UnixSignalsSequence(trapping: .sigint, .sigterm)
    }

    private func connect(_ zk: ZooKeeper) async throws(BenchFailure) {
        progress.showText("connecting")
        do throws(ClientError) {
            if plan.waitsForStart {
                try await zk.waitUntilConnected(timeout: plan.connectTimeout)
            } else {
                try await zk.connect(within: plan.connectTimeout)
            }
        } catch {
            progress.finish()
            throw BenchFailure(message: error.code == .timedOut ? error.cause : error.message)
        }
    }

    private func makeRoot(_ zk: ZooKeeper) async throws(BenchFailure) -> BenchNodes {
        do throws(ClientError) {
            return try await BenchNodes(plan, zk)
        } catch {
            throw BenchFailure(
                message: "cannot create the benchmark's node: \(error.message); a chroot after the "
                    + "servers, as in host:2181/path, names a place where that is allowed")
        }
    }

    /// Measures with all sessions open, and closes them only after the nodes are deleted: with very
    /// many ephemeral nodes, the closeSession transaction would be too large for some servers.
    private func run(
        _ nodes: BenchNodes, _ zk: ZooKeeper, _ signals: UnixSignalsSequence
    ) async throws -> BenchResult {
        let count = plan.workload == .connect ? 0 : plan.connections
        let connections = try (0..<count).map { try BenchConnection($0, plan, nodes) }
        let (measured, leftBehind) = await withDiscardingTaskGroup { group in
            for connection in connections { group.addTask { await connection.run() } }
            var measured: Result<BenchResult, any Error>
            do {
                let (result, isInterrupted) = try await untilSignal(signals) {
                    try await measure(nodes, connections, zk)
                }
                measured = .success(result)
                if isInterrupted { measured = .success(result.interrupted) }
            } catch {
                progress.finish()
                measured = .failure(error)
            }
            let leftBehind = await cleanUp(nodes, connections, zk)
            return (measured, leftBehind)
        }
        if let leftBehind, case .failure = measured {
            writeToStandardError("aviary: \(leftBehind)\n")
        }
        var result = try measured.get()
        result.leftBehind = leftBehind
        return result
    }

    // MARK: Measuring

    private func measure(
        _ nodes: BenchNodes, _ connections: [BenchConnection], _ zk: ZooKeeper
    ) async throws -> BenchResult {
        progress.showText("making \(Words.count(nodes.prepared.count, "node"))")
        try await nodes.prepare(zk)
        progress.showText("opening \(Words.count(connections.count, "session"))")
        try await open(connections)
        let begin = BenchClock.now()
        let recorder = BenchRecorder(plan, from: begin)
        let load = BenchLoad(
            plan: plan, recorder: recorder, nodes: nodes, connections: connections, begin: begin)
        async let intervals = follow(recorder)
        await load.run()
        var parts = await intervals
        do throws(CancellationError) {
            try await BenchClock.sleep(until: recorder.window.upperBound)
        } catch {
            // Cancelled: report what has been measured so far.
        }
        // The last interval is complete only now.
        let end = min(BenchClock.now(), recorder.window.upperBound)
        if end > recorder.window.lowerBound { parts.append(recorder.takeInterval()) }
        progress.finish()
        return BenchResult(
            plan: plan, totals: recorder.totals, intervals: parts,
            nanoseconds: max(0, end - recorder.window.lowerBound))
    }

    private func open(_ connections: [BenchConnection]) async throws(BenchFailure) {
        for connection in connections {
            do throws(ClientError) {
                try await connection.zk.waitUntilConnected(timeout: plan.connectTimeout)
            } catch {
                let count = connections.count { $0.zk.state.isConnected }
                throw BenchFailure(
                    message: "only \(count) of \(connections.count) sessions could be opened: "
                        + "\(error.cause); ask for fewer --connections, or raise the servers' "
                        + "maxClientCnxns")
            }
        }
    }

    private static let intervals: Int64 = 60
    private static let shortestInterval: Int64 = 100_000_000

    /// Collects every interval but the last, and shows the progress.
    private func follow(_ recorder: BenchRecorder) async -> [BenchInterval] {
        let window = recorder.window
        let length = max(Self.shortestInterval, plan.nanoseconds / Self.intervals)
        var intervals: [BenchInterval] = []
        progress.showText("warming up")
        var due = window.lowerBound + length
        while due + length <= window.upperBound {
            do throws(CancellationError) {
                try await BenchClock.sleep(until: due)
            } catch {
                break
            }
            let interval = recorder.takeInterval()
            intervals.append(interval)
            progress.show(interval, errors: recorder.totals.errorCount)
            due += length
        }
        return intervals
    }

    // MARK: Cleaning up

    /// - Returns: a message that names the nodes left behind and the reason; nil if all were
    ///   deleted.
    private func cleanUp(
        _ nodes: BenchNodes, _ connections: [BenchConnection], _ zk: ZooKeeper
    ) async -> String? {
        do {
            _ = try await untilSignal(Self.signals()) {
                try await removeAll(nodes, connections, zk)
            }
            return nil
        } catch is BenchFailure {
            return Self.leftBehind(nodes, because: "interrupted again")
        } catch {
            return Self.leftBehind(nodes, because: "\(error)")
        }
    }

    /// Each session deletes its own nodes, so the deletes are ordered after its outstanding
    /// creates. The main session deletes the nodes of sessions that have failed.
    private func removeAll(
        _ nodes: BenchNodes, _ connections: [BenchConnection], _ zk: ZooKeeper
    ) async throws {
        let heirless = await withTaskGroup(of: BenchConnection?.self) { group in
            for connection in connections {
                group.addTask {
                    do throws(ClientError) {
                        try await nodes.remove(connection.created, connection.zk)
                        return nil
                    } catch {
                        return connection
                    }
                }
            }
            var heirless: [BenchConnection] = []
            for await case let connection? in group { heirless.append(connection) }
            return heirless
        }
        await withDiscardingTaskGroup { group in
            for connection in connections { group.addTask { await connection.zk.close() } }
        }
        for connection in heirless { try await nodes.remove(connection.created, zk) }
        try await nodes.remove(zk)
    }

    private static func leftBehind(_ nodes: BenchNodes, because reason: String) -> String {
        "\(nodes.root) could not be removed (\(reason)); remove it with: deleteall \(nodes.root) "
            + "in zkCli.sh"
    }
}

extension BenchResult {
    fileprivate var interrupted: BenchResult {
        var result = self
        result.isInterrupted = true
        return result
    }
}

/// Runs `body`, and cancels it on a signal. If `body` returns a value despite the cancellation,
/// that value is returned.
///
/// - Throws: `.interrupted` in place of any error that `body` throws after the signal.
private func untilSignal<Value: Sendable>(
    _ signals: UnixSignalsSequence, _ body: @escaping @Sendable () async throws -> Value
) async throws -> (Value, isInterrupted: Bool) {
    try await withThrowingTaskGroup(of: Value?.self) { group in
        group.addTask {
            for await _ in signals { break }
            return nil
        }
        group.addTask { try await body() }
        var isInterrupted = false
        do {
            while let next = try await group.next() {
                group.cancelAll()
                if let next { return (next, isInterrupted) }
                isInterrupted = true
            }
        } catch  where isInterrupted {
            throw BenchFailure.interrupted
        }
        preconditionFailure("the body has returned or thrown")
    }
}
