import AviaryCore
import AviarySystem
import Dispatch
import Logging
import Synchronization

/// Finds out whether files can be created in a directory. A server writes to open files for days, and needs
/// a new one only for a snapshot, a new log or an election. A failure is reported, and stops nothing.
final class DirectoryProbe: Sendable {
    private let path: String
    private let logger: Logger
    private let health = Mutex(Health())
    /// The durations of the last two writes that were synced.
    private let durations = Mutex<(Int64, Int64)>((0, 0))
    private let isRunning = Atomic(false)
    /// A hung disk blocks only this queue.
    private let queue = DispatchQueue(label: "aviary.probe")

    init(_ path: String, _ logger: Logger) {
        self.path = path
        self.logger = logger
    }

    /// Why the last write failed; nil if it worked.
    var fault: String? { health.withLock { $0.fault } }

    /// One slow sync is not yet a slow disk.
    var syncMilliseconds: Int64 { durations.withLock { min($0.0, $0.1) } }

    /// Begins a write, unless the last one is still running. To be called periodically.
    func run(at now: Int64, syncs: Bool = false) {
        if isRunning.exchange(true, ordering: .sequentiallyConsistent) {
            if health.withLock({ $0.newlyStalled(at: now) }) != nil { report() }
            return
        }
        health.withLock { $0.busySince = now }
        queue.async { [self] in
            defer { isRunning.store(false, ordering: .sequentiallyConsistent) }
            do throws(Errno) {
                let start = Clock.now.monotonicMilliseconds
                try Files.probe(directory: path, syncs: syncs)
                if syncs {
                    durations.withLock { $0 = ($0.1, Clock.now.monotonicMilliseconds - start) }
                }
                guard health.withLock({ $0.succeeded() }) else { return }
                logger.notice("files can be created again", metadata: ["directory": "\(path)"])
            } catch {
                if health.withLock({ $0.failed(at: now, cause: error.description) }) { report() }
            }
        }
    }

    private func report() {
        logger.error(
            "cannot create files in a data directory; restart no member until that is fixed",
            metadata: ["directory": "\(path)", "error": "\(fault ?? "")"])
    }
}
