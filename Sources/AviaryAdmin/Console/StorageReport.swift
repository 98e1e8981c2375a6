import AviaryConfiguration
import AviaryCore
import AviaryServer
import AviaryStorage
import AviarySystem
import NIOHTTP1
import Zab

/// The console's Storage page: disk latency, and the stored files.
struct StorageReport {
    /// How many of the newest files are listed; the others are only counted.
    private static let maximumFiles = 100
    /// The number of histogram buckets, with upper bounds of 1 ms, 2 ms, 4 ms and so on.
    private static let barCount = 14

    let monitor: Monitor
    private var configuration: ServerConfiguration { monitor.settings }

    var response: AdminResponse {
        do throws(StorageError) {
            return .json(.object(try files() + [("disks", disks)] + syncs + nextSnapshot))
        } catch {
            return .error("The data directory cannot be read: \(error)", .internalServerError)
        }
    }

    private var nextSnapshot: [(key: String, value: AdminJSON)] {
        let due = monitor.read { $0.snapshotDue }
        return [
            ("transactions", .number(due.transactions)), ("isWriting", .bool(due.isWriting)),
            ("transactionsLeft", .number(due.transactionsLeft)),
            ("bytesLeft", due.bytesLeft.map { .number($0) } ?? .null),
        ]
    }

    private var disks: AdminJSON {
        .array(
            monitor.configuration.disks.map {
                .object([
                    ("directory", .string($0.directory)), ("free", .number($0.free)),
                    ("size", .number($0.size)),
                ])
            })
    }

    // MARK: Syncs

    private var syncs: [(key: String, value: AdminJSON)] {
        let statistics = monitor.diskStatistics
        let times = statistics.syncTimes
        let ends = (0..<Self.barCount).map { Int64(1) << Int64($0) }
        // Times are whole milliseconds, so "below 4 ms" means at most 3.
        let counts = times.counts(upTo: ends.map { $0 - 1 })
        let bars = ends.indices.map { index -> AdminJSON in
            let before = index > 0 ? counts[index - 1] : 0
            return .object([
                ("below", .integer(ends[index])), ("count", .number(counts[index] - before)),
            ])
        }
        return [
            ("syncs", .array(bars)), ("slower", .number(times.count - (counts.last ?? 0))),
            ("slowest", .integer(times.maximum)), ("warnings", .number(statistics.slowSyncs)),
            ("warningMilliseconds", .number(configuration.fsyncWarningThresholdMilliseconds)),
        ]
    }

    // MARK: Files

    private func files() throws(StorageError) -> [(key: String, value: AdminJSON)] {
        let paths = [configuration.snapshotDirectory, configuration.logDirectory]
        let purges = configuration.autopurgeIntervalMilliseconds > 0
        let kept = configuration.autopurgeSnapRetainCount
        // Predict the next purge. It runs after a new snapshot, which counts towards the retained
        // snapshots, so one fewer of the existing snapshots will be kept.
        let all = try StoredFile.all(
            snapshots: try PosixFiles(reading: paths[0]), logs: try PosixFiles(reading: paths[1]),
            keeping: purges ? kept - 1 : kept)
        let bytes = { (files: [StoredFile]) in AdminJSON.number(files.reduce(0) { $0 + $1.size }) }
        let purged = all.filter(\.isPurged)
        let list = all.reversed().prefix(Self.maximumFiles).map { file -> AdminJSON in
            .object([
                ("kind", .string(file.kind.rawValue)), ("name", .string(file.name)),
                ("bytes", .number(file.size)), ("isPurged", .bool(file.isPurged)),
                ("written", Self.modified(file.name, in: paths).map { .integer($0) } ?? .null),
            ])
        }
        return [
            ("files", .array(list)), ("fileCount", .number(all.count)), ("bytes", bytes(all)),
            ("purges", .bool(purges)), ("kept", .number(kept)),
            ("purgedCount", .number(purged.count)), ("purgedBytes", bytes(purged)),
        ]
    }

    /// A file's modification time in milliseconds since 1970; nil if the file no longer exists.
    private static func modified(_ name: String, in directories: [String]) -> Int64? {
        directories.lazy.compactMap { try? Files.status(of: "\($0)/\(name)").modified * 1000 }.first
    }
}
