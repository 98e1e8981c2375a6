package import AviaryCore
package import AviaryWire

extension Recovery {
    /// Loads one snapshot without replaying logs, and describes it in `start`.
    package mutating func loadSnapshot<Files: FileSystem & ~Copyable>(
        named name: String, in files: borrowing Files
    ) throws(StorageError) -> DataTree {
        let entry = try files.list().first { $0.name == name }
        guard let entry, let file = SnapshotFile(entry) ?? SnapshotFile(replaced: entry) else {
            throw StorageError(
                .failed,
                "\(files.directory)/\(name) is not there, or lacks a snapshot's name "
                    + "(snapshot. and a hexadecimal zxid)", file: name)
        }
        return try load(file, files)
    }

    /// Loads the newest readable snapshot, as startup would.
    package mutating func loadNewestSnapshot<Files: FileSystem & ~Copyable>(
        in files: borrowing Files
    ) throws(StorageError) -> DataTree {
        let candidates = SnapshotFile.sorted(try files.list())
        if candidates.isEmpty {
            throw StorageError(.failed, "there is no snapshot in \(files.directory)")
        }
        return try loadNewest(candidates, files)
    }

    /// The result of comparing a loaded tree with its snapshot's digest.
    package enum DigestVerdict: Hashable, Sendable {
        case matches
        case differs(expected: UInt64)
        /// The snapshot is fuzzy, and its digest belongs to a later transaction.
        case fuzzy(until: Zxid)
        /// The snapshot has no digest.
        case absent
    }

    package func digestVerdict(of tree: borrowing DataTree) -> DigestVerdict {
        guard let start, let digestZxid = start.digestZxid else { return .absent }
        if digestZxid > tree.lastProcessedZxid { return .fuzzy(until: digestZxid) }
        if digestZxid < tree.lastProcessedZxid { return .absent }
        return start.digest == tree.digest ? .matches : .differs(expected: start.digest)
    }
}
