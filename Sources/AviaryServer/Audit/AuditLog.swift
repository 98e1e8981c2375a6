import AviaryConfiguration
import AviaryCore
import AviarySystem
import AviaryWire
import Logging
import NIOPosix
import Synchronization

/// The audit log. A dedicated thread formats and writes the lines, so clients never wait for those
/// writes.
final class AuditLog: Sendable {
    /// The source label of audit lines in the server's log.
    static let source = "audit"
    /// The limit on the size of the queue; further lines are dropped and counted.
    private static let maximumQueueBytes = 64 << 20

    private struct State: Sendable {
        var queue: [(entry: AuditEntry, time: Int64)] = []
        var queuedBytes = 0
        var dropped = 0
        var notices = NoticePace(perMinute: 1)
    }

    private let thread = NIOThreadPool(numberOfThreads: 1)
    private let state = FairLock(State())
    private let file: Mutex<RotatedFile?>
    private let hasFile: Bool
    private let logger: Logger
    private let owner: String

    /// Opens the audit log. Returns nil if auditing is disabled.
    ///
    /// - Throws: if `audit.file` cannot be written.
    init?(_ configuration: ServerConfiguration, _ logger: Logger) throws(LaunchError) {
        guard configuration.core.audits else { return nil }
        var logger = logger
        logger.logLevel = min(logger.logLevel, .info)
        self.logger = logger
        hasFile = configuration.auditFile != nil
        owner = Environment.userName ?? ""
        if let path = configuration.auditFile {
            do throws(Errno) {
                file = Mutex(try RotatedFile(path))
            } catch {
                throw Self.refusal(of: path, error)
            }
        } else {
            file = Mutex(nil)
        }
        thread.start()
    }

    static func checkFile(of configuration: ServerConfiguration) throws(LaunchError) {
        guard configuration.core.audits, let path = configuration.auditFile else { return }
        do { try Files.checkAppendable(path) } catch { throw refusal(of: path, error) }
    }

    private static func refusal(of path: String, _ error: Errno) -> LaunchError {
        LaunchError(
            message:
                "audit.file=\(path) cannot be written: \(error); check its directory and permissions, or leave it out",
            exitCode: 2, isDenied: error == .permissionDenied)
    }

    /// The number of lines lost to a full queue or a failed write.
    var droppedCount: Int { state.withLock { $0.dropped } }

    func write(_ entry: AuditEntry, for driver: ServerDriver) {
        let time = Clock.wallMilliseconds
        let count = state.withLock { state -> Int? in
            guard state.queuedBytes < Self.maximumQueueBytes else { return nil }
            state.queuedBytes += entry.estimatedBytes
            state.queue.append((entry, time))
            return state.queue.count
        }
        if count == nil { drop(1, "the disk is too slow") }
        if count == 1 { thread.submit { [self] _ in drain(for: driver) } }
    }

    /// - Parameter operation: `serverStart` or `serverStop`.
    func write(server operation: String, result: String) {
        let time = Clock.wallMilliseconds
        thread.submit { [self] _ in
            _ = write([(AuditLine(server: operation, result: result, owner: owner), time)])
        }
    }

    /// Returns when every line is written.
    func close() async {
        do {
            try await thread.shutdownGracefully()
        } catch {
            logger.debug("closing the audit log failed", metadata: ["error": "\(error)"])
        }
    }

    /// Writes the queued lines, and reports to the core up to which zxid the audit log is complete.
    /// After a failed write the core is not notified, so the leader writes those lines instead.
    private func drain(for driver: ServerDriver) {
        let batch = state.withLock { state in
            state.queuedBytes = 0
            return exchange(&state.queue, with: [])
        }
        guard write(batch.map { (AuditLine($0.entry, owner: owner), $0.time) }),
            let zxid = batch.lazy.compactMap(\.entry.completes).last
        else { return }
        driver.state.withLock { $0.core.auditWritten(through: zxid) }
    }

    private func write(_ lines: [(AuditLine, Int64)]) -> Bool {
        guard hasFile else {
            for (line, _) in lines {
                logger.log(
                    level: line.isFailure ? .error : .info, "audit \(line.text)",
                    source: Self.source)
            }
            return true
        }
        let text = lines.map { line, time in
            "\(LocalTime.logback(milliseconds: time)) \(line.isFailure ? "ERROR" : "INFO") audit.Slf4jAuditLogger: \(line.text)\n"
        }.joined()
        do throws(Errno) {
            try file.withLock { file throws(Errno) in try file?.append(text) }
            return true
        } catch {
            drop(lines.count, error.description)
            return false
        }
    }

    private func drop(_ count: Int, _ reason: String) {
        let total = state.withLock { state -> Int? in
            state.dropped += count
            return state.notices.admits(at: Clock.now.monotonicMilliseconds) ? state.dropped : nil
        }
        guard let total else { return }
        logger.error(
            "the audit log cannot be written",
            metadata: ["error": "\(reason)", "dropped": "\(total)"])
    }
}

extension AuditEntry {
    fileprivate var estimatedBytes: Int {
        let acl: [ACL] = if case .setACL(let list) = operation { list } else { [] }
        return 200 + (path?.bytes.count ?? 0) + identities.reduce(0) { $0 + $1.id.bytes.count }
            + acl.reduce(0) { $0 + $1.byteCount }
    }
}
