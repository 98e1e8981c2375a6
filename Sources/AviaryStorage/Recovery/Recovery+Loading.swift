package import AviaryCore
import AviaryWire

/// Loads the base tree on which the logs are replayed.
extension Recovery {
    private static let maximumCandidates = 100

    func startEmpty<Files: FileSystem & ~Copyable>(
        _ logs: [LogFile], _ files: borrowing Files
    ) throws(StorageError) -> DataTree {
        for log in logs where !settings.trustsEmpty {
            if try LogReader.hasEntries(log, in: files) {
                throw StorageError(
                    .missing,
                    "\(files.directory) has transaction logs but there is no snapshot, so a part "
                        + "of the data is missing; restore a snapshot, or set "
                        + "snapshot.trust.empty=true if there never was one", file: log.name)
            }
        }
        return DataTree(hashSeed: settings.hashSeed, extendedTypes: settings.extendedTypes)
    }

    mutating func loadNewest<Files: FileSystem & ~Copyable>(
        _ candidates: [SnapshotFile], _ files: borrowing Files
    ) throws(StorageError) -> DataTree {
        var refusals: [StorageError] = []
        let limit = settings.limit ?? Zxid(.max)
        let usable = candidates.filter { $0.zxid <= limit }
        let notesBefore = findings.count
        for candidate in usable.reversed().prefix(Self.maximumCandidates) {
            do throws(StorageError) {
                let tree = try load(candidate, files)
                try checkReach(candidate, of: tree, files)
                for refusal in refusals {
                    findings.warning("skipped a snapshot: \(refusal.message)")
                }
                return tree
            } catch {
                if refusals.isEmpty { missed = (candidate.zxid, error) }
                refusals.append(error)
                // Discard the state from the rejected snapshot.
                findings.removeSubrange(notesBefore...)
                digests = DigestCheck()
                start = nil
            }
        }
        if let first = refusals.first, refusals.allSatisfy({ $0.code == .failed }) { throw first }
        let reasons = refusals.map(\.message).joined(separator: "; ")
        if settings.limit != nil {
            let reasons = reasons.isEmpty ? "" : " (\(reasons))"
            throw StorageError(
                .missing, "no snapshot in \(files.directory) leads to \(limit)\(reasons)")
        }
        throw StorageError(
            .corrupt,
            "no snapshot in \(files.directory) can be read (\(reasons)); restore one from a backup",
            file: candidates.last?.name)
    }

    /// If the newest snapshot was unreadable, checks that an older one and the logs reach at least
    /// its zxid.
    func checkThatNothingIsMissed<Files: FileSystem & ~Copyable>(
        _ last: Zxid, _ files: borrowing Files
    ) throws(StorageError) {
        guard let missed, last < missed.zxid else { return }
        throw StorageError(
            .missing,
            "\(missed.reason.message); from an older snapshot the logs lead only to \(last), and "
                + "everything up to \(missed.zxid) would be lost; restore the snapshot from a backup, or, "
                + StorageError.remedy(joiningWithout: files.directory), file: missed.reason.file)
    }

    /// Checks that a tree holds nothing later than the limit.
    private func checkReach<Files: FileSystem & ~Copyable>(
        _ candidate: SnapshotFile, of tree: borrowing DataTree, _ files: borrowing Files
    ) throws(StorageError) {
        guard let limit = settings.limit, let reach = start?.reach(of: tree) else { return }
        if reach <= limit { return }
        throw StorageError(
            .missing,
            "\(files.directory)/\(candidate.name) is a fuzzy snapshot and holds "
                + "transactions up to \(reach)", file: candidate.name)
    }

    mutating func load<Files: FileSystem & ~Copyable>(
        _ candidate: SnapshotFile, _ files: borrowing Files
    ) throws(StorageError) -> DataTree {
        guard try SnapshotCheck.looksWhole(candidate, files) else {
            throw StorageError(
                .corrupt, "\(files.directory)/\(candidate.name) is incomplete or corrupt",
                file: candidate.name)
        }
        var tree = DataTree(
            emptyWithHashSeed: settings.hashSeed, extendedTypes: settings.extendedTypes)
        var reader = try SnapshotReader(
            candidate, in: files, maximumBytes: settings.maximumTreeBytes)
        let trailer = try reader.read(into: &tree, from: files)
        tree.finishLoading(zxid: candidate.zxid)
        if trailer.nodesWithoutList > 0 {
            findings.warning(
                "\(candidate.name) has no access control list for \(trailer.nodesWithoutList) "
                    + "nodes; only the super user may use those that the logs do not set")
        }
        digests.begin(candidate.zxid, trailer, tree.digest)
        start = Start(name: candidate.name, zxid: candidate.zxid, trailer: trailer)
        return tree
    }
}

extension DataTree {
    /// The estimated memory use: paths, data, and a fixed overhead per node.
    package var estimatedMemoryBytes: Int { Int(approximateDataSize) + 128 * nodeCount }
}

extension StorageError {
    package static let treeTooLarge = StorageError(
        .failed,
        "The tree is too large to be compared here; on another machine, aviary restore makes trees of a "
            + "backup, and aviary snapshot --diff compares them")
}
