import AviaryStorage
import AviarySystem
import AviaryWire
import Logging
import Synchronization

/// Keeps a standalone server's `NewestLog` up to date. The log thread calls these while the log is
/// durable.
extension DiskThreads {
    /// Records a new log, before its first transactions are acknowledged.
    func recordNewLog() {
        guard let standaloneDirectory, let newest = log.withLock({ $0.newest }),
            recordedLog.withLock({ exchange(&$0, with: newest.first) }) != newest.first
        else { return }
        record(newest, in: standaloneDirectory)
    }

    /// A snapshot may lack the end of the log, and the log may go on after it. So this records the
    /// log's end, and has the next sync record it again.
    func recordLogBeforeSnapshot() {
        guard let standaloneDirectory, let newest = log.withLock({ $0.newest }) else { return }
        record(newest, in: standaloneDirectory)
        recordedLog.withLock { $0 = nil }
    }

    /// An outdated record only protects less, so a failure does not stop the writes.
    private func record(_ newest: NewestLog, in directory: String) {
        do throws(StorageError) {
            var files = try PosixFiles(reading: directory)
            try newest.note(in: &files)
        } catch {
            logger.warning("cannot record the newest log", metadata: ["error": "\(error)"])
        }
    }
}
