import AviaryCommandLine
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire

/// One unbroken history among the files of a backup or a server.
struct SourceHistory {
    enum Kind: Equatable {
        case current
        case setAside(BackupFolder.Ending)
        /// The `ReplacedFiles` with this number.
        case replaced(Int)
    }

    let kind: Kind
    let snapshotDirectory: String
    private let logDirectory: String
    /// See `ServerDirectories.loneSnapshot`.
    private var onlyFile: String?

    /// The current history, and then the earlier ones, newest first. Naming a backup's `version-2`
    /// leaves its other directories out.
    static func all(in source: ServerDirectories) throws(StorageError) -> [SourceHistory] {
        let (snapshots, logs) = (try source.snapshots(), try source.logs())
        if let file = source.loneSnapshot {
            return [
                SourceHistory(
                    kind: .current, snapshotDirectory: snapshots, logDirectory: logs, onlyFile: file
                )
            ]
        }

        let replaced = try ReplacedFiles.numbers(PosixFiles(reading: snapshots)).reversed().map(
            Kind.replaced)
        return ([.current] + replaced).map {
            SourceHistory(kind: $0, snapshotDirectory: snapshots, logDirectory: logs)
        }
            + BackupFolder.earlierHistories(in: source.dataDir).reversed().map { name, ending in
                let directory = "\(source.dataDir)/\(name)/\(Recovery.versionDirectory)"
                return SourceHistory(
                    kind: .setAside(ending), snapshotDirectory: directory, logDirectory: directory)
            }
    }

    var replacement: Int? { if case .replaced(let number) = kind { number } else { nil } }
    var name: String { snapshotDirectory + (replacement.map { "/replaced.\($0).*" } ?? "") }

    /// What an operator needs in order to choose this history. It reads the whole tree.
    var summary: String {
        let progress = Progress()
        defer { progress.finish() }
        do throws(StorageError) {
            var recovery = Recovery(.tools)
            let tree = try recovery.dryRun(snapshots: snapshots(progress), logs: logs(progress))
            let time = try LogCursor.time(of: tree.lastProcessedZxid, in: logs(progress))
            return "\(Words.count(tree.nodeCount, "node")), up to \(tree.lastProcessedZxid)"
                + (time.map { " of \($0.text)" } ?? "")
        } catch {
            return "cannot be read to its end: \(error.finding)"
        }
    }

    /// A damaged history may have had any zxid up to its end.
    func contains(_ zxid: Zxid, _ progress: Progress) throws(StorageError) -> Bool {
        if try SnapshotFile.all(in: snapshots(progress)).contains(where: { $0.zxid == zxid }) {
            return true
        }
        if try LogCursor.time(of: zxid, in: logs(progress)) != nil { return true }
        guard try SelfContainedMark.end(in: snapshots(progress)) ?? zxid >= zxid else {
            return false
        }
        var scanner = HistoryScanner()
        return try !scanner.scan(snapshots: snapshots(progress), logs: logs(progress)).damage
            .isEmpty
    }

    func snapshots(_ progress: Progress) throws(StorageError) -> ServerFiles {
        try Place.open(snapshotDirectory, replacement: replacement, onlyFile: onlyFile, progress)
    }

    func logs(_ progress: Progress) throws(StorageError) -> ServerFiles {
        try Place.open(logDirectory, replacement: replacement, onlyFile: onlyFile, progress)
    }
}
