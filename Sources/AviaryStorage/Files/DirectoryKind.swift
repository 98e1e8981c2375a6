import AviaryWire

/// Whose files a `version-2` has. This is the only place that concludes it from the files.
package enum DirectoryKind: Hashable, Sendable {
    /// No file of a server.
    case empty
    /// The files of a standalone server, Aviary's or Apache's, which have never been a member's.
    case standalone
    /// A member's files, or restored ones, that a standalone server has used since.
    case formerMember
    /// An Aviary member has used the files last, whether or not it has had a leader.
    case member
    /// Epochs without the file `member`: the files of an Apache member, or a partial copy of any member's.
    case apacheMember
    /// A tool has begun a new epoch here, for a standalone server or a member, and none has used it yet.
    case restored
    /// `aviary backup` has written the files, and no server has added to them.
    case backup

    /// For a directory whose logs, if any, are in itself or do not matter.
    package init<Files: FileSystem & ~Copyable>(of files: borrowing Files) throws(StorageError) {
        try self.init(of: files, logs: files)
    }

    package init<Files: FileSystem & ~Copyable>(
        of files: borrowing Files, logs logFiles: borrowing Files
    ) throws(StorageError) {
        let present = Set(try files.list().compactMap { StateFile(named: $0.name) })

        // Aviary removes the mark when it starts, but Apache leaves it. And a backup has no `served`,
        // so beside that file it was copied over a server's files, whose later logs prove nothing.
        var isMarked = present.contains(.selfContained)
        if isMarked, !present.contains(.served) {
            isMarked = try !Self.hasGrownPastMark(files, logFiles)
        }

        if isMarked, try SelfContainedMark.remark(in: files)?.isEmpty == false {
            self = .backup
        } else if present.contains(.member) {
            self = present.contains(.standalone) ? .formerMember : isMarked ? .restored : .member
        } else if present.contains(where: \.showsMember) {
            self = .apacheMember
        } else {
            self = present.isEmpty ? .empty : .standalone
        }
    }

    /// Whether a member has used the files last, so that other members may have later writes.
    package var isMember: Bool { self == .member || self == .apacheMember }

    /// Whether Aviary has written a member's state here, and would miss a part of it that is lost.
    package var hasMemberState: Bool {
        self == .member || self == .formerMember || self == .restored
    }

    /// Whether the files belong or once belonged to an ensemble, or are ready for one.
    package var hasEpochs: Bool { hasMemberState || self == .apacheMember }

    private static func hasGrownPastMark<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files, _ logFiles: borrowing Files
    ) throws(StorageError) -> Bool {
        guard let end = try SelfContainedMark.end(in: files) else { return false }
        let laterLogs = LogFile.sorted(try logFiles.list()).filter { $0.zxid > end }
        guard try BackupLog.cursor(in: files) != nil else {
            return try SnapshotFile.all(in: files).contains { $0.zxid > end } || !laterLogs.isEmpty
        }

        // A continuous backup writes its log before its mark. But it reserves no space, as Apache does.
        for log in laterLogs where log.size > LogFormat.reserveByteCount {
            let count = LogFormat.smallestEntryByteCount
            let tail = try logFiles.read(log.name, at: log.size - count, count: count)
            if tail.allSatisfy({ $0 == 0 }) { return true }
        }
        return false
    }
}
