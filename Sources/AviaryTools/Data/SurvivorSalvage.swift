import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire

/// Replaces the files of a damaged or recovering member by a snapshot of all that is readable in them.
final class SurvivorSalvage {
    struct Report {
        /// Why the member cannot vouch for its data.
        let cause: String
        let salvage: MemberSalvage
        let last: Zxid
        let undo: String
    }

    let report: Report
    /// The one that the new snapshot begins.
    let epoch: Int64

    private let tree: DataTree
    private let aside: SetAside
    private let target: RestoredDirectory

    /// Changes nothing yet.
    init(
        after cause: StorageError, _ files: borrowing ServerFiles, _ logs: borrowing ServerFiles,
        aside: SetAside
    ) throws(StorageError) {
        var salvage = MemberSalvage(.tools)
        var tree = try salvage.recover(snapshots: files, logs: logs)
        let last = tree.lastProcessedZxid
        let target = RestoredDirectory(replacing: files.directory)
        let epoch = try target.chooseEpoch(named: nil, files, logs)
        tree.beginEpoch(epoch)
        report = Report(cause: cause.finding, salvage: salvage, last: last, undo: aside.undo)
        self.epoch = epoch
        self.tree = tree
        self.aside = aside
        self.target = target
    }

    func carryOut(_ files: borrowing ServerFiles) throws(StorageError) {
        try target.write(tree, epoch: epoch, inPlaceOf: files, aside)
    }
}
