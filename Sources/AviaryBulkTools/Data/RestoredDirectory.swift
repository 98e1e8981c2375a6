import AviaryCommandLine
package import AviaryCore
package import AviaryStorage
import AviarySystem

/// A `dataDir` that gets a recovered tree as its only snapshot.
package struct RestoredDirectory {
    let dataDir: String

    package init(dataDir: String) {
        self.dataDir = dataDir
    }

    /// - Parameter snapshots: the path of a `version-2`.
    init(replacing snapshots: String) {
        dataDir = String(snapshots.dropLast(Recovery.versionDirectory.count + 1))
    }

    /// The entries that any directory may have and still count as empty.
    private static let allowedNames = StateFile.names(where: \.isOutside) + ["lost+found"]

    /// Checks that the target has no data. That includes its dataLogDir, because leftover logs
    /// would not match the restored state.
    static func emptyTarget(_ newDir: String) throws(StorageError) -> ServerDirectories {
        let target = try ServerDirectories(newDir, logDir: nil)
        let inner = Recovery.versionDirectory
        // A server's dataDir has other files beside the data, such as its record of revocations.
        let names = Files.names(in: target.dataDir) ?? []
        let isDataDir =
            target.configuration != nil || names.contains(StateFile.myid.name)
            || names.contains(inner)
        let allowed =
            isDataDir
            ? names.filter { !$0.hasPrefix("log.") && !$0.hasPrefix("snapshot.") }
            : Self.allowedNames + SetAside.names(in: target.dataDir)
        let advice = "name a new directory, or run `aviary data set-aside \(newDir)`"
        for directory in [target.dataDir, target.logDir] {
            guard let found = NewDirectory.whatIsIn("\(directory)/\(inner)") else { continue }
            throw StorageError(
                .failed,
                "\(directory) already holds data (\(found)), perhaps from an earlier restore; \(advice)"
            )
        }
        if let found = NewDirectory.whatIsIn(target.dataDir, besides: allowed) {
            throw StorageError(.failed, "\(target.dataDir) is not empty (\(found)); \(advice)")
        }
        return target
    }

    /// Chooses an epoch higher than any that clients may have seen, in the restore source or in
    /// this directory's set-aside data.
    package func chooseEpoch(
        named: Int64?, _ files: borrowing ServerFiles, _ logs: borrowing ServerFiles
    ) throws(StorageError) -> Int64 {
        let known = max(
            try NewestZxid.epoch(snapshots: files, logs: logs),
            try SetAside.latestEpoch(in: dataDir))
        return try RestoredEpoch.choose(
            named: named, after: known, atMilliseconds: Clock.wallMilliseconds)
    }

    /// Builds `version-2` under a temporary name, so that a server never starts on a partly written
    /// directory. The files are given the owner of the destination directory.
    ///
    /// - Parameter clearDirectory: called once the new files are verified, before they are renamed
    ///   into place.
    /// - Returns: the names of the epoch files.
    package func write(
        _ tree: borrowing DataTree, epoch: Int64?, historyID: UInt64? = nil,
        epochsFrom files: borrowing ServerFiles,
        clearDirectory: () throws(StorageError) -> Void = {}
    ) throws(StorageError) -> [String] {
        try write(tree) { copy throws(StorageError) in
            try Restoration.write(
                tree.snapshot, epoch: epoch, historyID: historyID, epochsFrom: files, to: &copy)
        } accept: { _ throws(StorageError) in
            try clearDirectory()
        }
    }

    /// - Parameter accept: gets the tree that was read back from the new files, before they are
    ///   renamed into place.
    func write(
        _ tree: borrowing DataTree, store: (inout PosixFiles) throws(StorageError) -> [String],
        accept: (borrowing DataTree) throws(StorageError) -> Void
    ) throws(StorageError) -> [String] {
        let target = NewDirectory("\(dataDir)/\(Recovery.versionDirectory)")
        let owner = Owner(of: target.path)
        do throws(StorageError) {
            var copy = try PosixFiles(directory: target.temporaryPath)
            let epochs = try store(&copy)
            try SelfContainedMark.write(upTo: tree.lastProcessedZxid, in: &copy)
            var recovery = Recovery(.tools)
            let written = try recovery.dryRun(snapshots: copy, logs: copy)
            guard written.digest == tree.digest, written.nodeCount == tree.nodeCount else {
                throw StorageError(
                    .corrupt, "the snapshot written to \(dataDir) is corrupt; check the disk")
            }
            let paths = try copy.list().map { "\(target.temporaryPath)/\($0.name)" }
            try owner.take(paths + [target.temporaryPath] + owner.missing.dropFirst())
            if owner.missing.isEmpty { try owner.copyMode(to: target.temporaryPath) }
            try accept(written)
            try target.complete()
            return epochs
        } catch {
            target.abandon(inner: nil)
            throw error
        }
    }

    /// Writes the tree in place of the existing files, which are set aside once the new files are
    /// verified.
    func write(
        _ tree: borrowing DataTree, epoch: Int64, inPlaceOf files: borrowing ServerFiles,
        _ aside: SetAside
    ) throws(StorageError) {
        do throws(StorageError) {
            _ = try write(tree, epoch: epoch, epochsFrom: files, clearDirectory: aside.carryOut)
        } catch {
            guard aside.moves.contains(where: { Files.exists($0.to) }) else { throw error }
            throw StorageError(
                error.code,
                "\(error.message); do not start the server, which may have no data now, before "
                    + "you run: \(aside.undo)")
        }
    }
}
