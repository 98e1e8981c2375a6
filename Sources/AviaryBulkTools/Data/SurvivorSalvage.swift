import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire

/// Replaces the files of a damaged or recovering member with a snapshot of the data that can still
/// be read from them.
final class SurvivorSalvage {
    struct Report {
        /// Why the member's data may be incomplete.
        let cause: String
        let salvage: MemberSalvage
        let last: Zxid
        let undo: String
    }

    let report: Report
    /// The epoch that the new snapshot begins.
    let epoch: Int64

    private let tree: DataTree
    private let aside: SetAside
    private let source: String
    private let target: RestoredDirectory

    /// Plans the salvage, without changing any file.
    ///
    /// - Parameter directory: the `version-2` that gets the snapshot. It need not exist.
    init(
        after cause: StorageError, _ files: borrowing ServerFiles, _ logs: borrowing ServerFiles,
        aside: SetAside, into directory: String
    ) throws(StorageError) {
        var salvage = MemberSalvage(.tools)
        var tree = try salvage.recover(snapshots: files, logs: logs)
        let last = tree.lastProcessedZxid
        let target = RestoredDirectory(replacing: directory)
        let epoch = try target.chooseEpoch(named: nil, files, logs)
        tree.beginEpoch(epoch)
        report = Report(cause: cause.finding, salvage: salvage, last: last, undo: aside.undo)
        source = files.directory
        self.epoch = epoch
        self.tree = tree
        self.aside = aside
        self.target = target
    }

    func carryOut() throws(StorageError) {
        let files = ServerFiles(try PosixFiles(reading: source))
        try target.write(tree, epoch: epoch, inPlaceOf: files, aside)
    }
}
