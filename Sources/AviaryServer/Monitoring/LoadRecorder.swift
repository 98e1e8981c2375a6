import AviaryCore
import AviaryLoad
import AviarySystem
import AviaryWire
import Dispatch
import Logging
import NIOCore
import Synchronization

/// Moves the core's load readings into the history, and logs stalls, on a queue of its own.
final class LoadRecorder: Sendable {
    private let driver: ServerDriver
    private let queue = DispatchQueue(label: "aviary.load")
    private let history = Mutex(
        LoadHistory(seed: .random(in: 1...UInt64.max), at: Clock.now.monotonicMilliseconds))
    private let streams = Mutex(StreamLoad())

    init(_ driver: ServerDriver) { self.driver = driver }

    /// Counts bytes that are sent to a feed reader or a backup.
    func count(streamedBytes: Int, operation: String, path: Path, to caller: Caller) {
        let source = LoadSource(caller.remote, caller.identities)
        let name = String(decoding: path.bytes.prefix(Self.maximumPathBytes), as: UTF8.self)
        streams.withLock {
            $0.add(byteCount: streamedBytes, operation: operation, path: name, to: source)
        }
    }

    private static let maximumPathBytes = 256

    /// Call once a second.
    func record() { queue.async { self.takeReading() } }

    /// Calls `completion` on the recorder's queue, with a report that has not been redacted.
    ///
    /// - Parameter channel: the requester's connection. Nothing is reported once it is closed.
    func report(
        seconds: Int, for channel: (any Channel)? = nil,
        then completion: @escaping @Sendable (LoadReport) -> Void
    ) {
        queue.async { [self] in
            guard channel?.isActive ?? true else { return }
            let reading = takeReading()
            let connected = Set(
                driver.state.withLock { $0.core.connectionViews }.map { "\($0.session)" })
            var report = history.withLock { $0.report(seconds: seconds, connected: connected) }
            report.largestHolder = MemoryHolder(
                driver.state.withLock { $0.core.largestHolder }, in: reading)
            completion(report)
        }
    }

    @discardableResult
    private func takeReading() -> LoadReading {
        let reading = driver.state.withLock { $0.core.takeLoadReading(at: Clock.now) }
        let streamed = streams.withLock { exchange(&$0, with: StreamLoad()) }
        let stall = history.withLock {
            $0.add(reading, streams: streamed, at: Clock.now.monotonicMilliseconds)
        }
        guard let stall else { return reading }
        let worst = stall.worst
        var metadata: Logger.Metadata = [
            "count": "\(max(1, stall.count))", "cause": "\(worst.cause.rawValue)",
            "milliseconds": "\(worst.waits.total)", "operation": "\(worst.operation)",
        ]
        metadata["host"] = worst.client.host.map { .string($0) }
        metadata["session"] = worst.client.session.map { .string($0) }
        metadata["path"] = worst.path.map { .string($0) }
        driver.logger.notice("slow requests; aviary top --slow lists them", metadata: metadata)
        return reading
    }
}
