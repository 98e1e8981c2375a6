import AviaryConfiguration
import AviaryStorage
import AviarySystem
import Logging

/// Keeps a server up whose recovery has found a disk full.
struct FullDiskWait {
    /// Each attempt loads the tree, so the next waits for more free space. A raised quota does not
    /// show there, and is noticed after this time.
    private static let maximumWaitSeconds = 30

    let configuration: ServerConfiguration
    let logger: Logger

    /// Returns when another attempt is worthwhile, or the task is cancelled.
    func wait(after error: StorageError) async {
        let before = freeBytes
        if (try? makeRoom()) == true { return }
        logger.error(
            "the disk is full; the server starts as soon as there is room",
            metadata: ["error": "\(error)"])
        for _ in 0..<Self.maximumWaitSeconds {
            try? await Task.sleep(for: .seconds(1))
            if freeBytes > before { return }
        }
    }

    private var freeBytes: Int {
        [configuration.dataDir, configuration.logDirectory].compactMap { Files.space(at: $0)?.free }
            .reduce(0, +)
    }

    private func makeRoom() throws(StorageError) -> Bool {
        let files = try PosixFiles(directory: configuration.snapshotDirectory)
        let lock = try DirectoryLock(files)
        var store = SnapshotStore(
            files: files, logFiles: try PosixFiles(directory: configuration.logDirectory))
        let hasFreed = Purger(configuration, logger).makeRoom(in: &store, for: .markers)
        _ = consume lock
        return hasFreed
    }
}
