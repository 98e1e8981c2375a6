package import AviaryWire

/// The epochs of a member of an ensemble.
package struct Epochs: Hashable, Sendable {
    /// The highest epoch that the member has agreed to follow.
    package let accepted: Int64
    /// The epoch whose history the member holds.
    package let current: Int64

    package init(accepted: Int64, current: Int64) {
        self.accepted = accepted
        self.current = current
    }
}

/// The files with a member's current and accepted epochs. Each holds only a decimal number.
///
/// A member saves an epoch as accepted first. Later it appends and syncs the epoch's first entries,
/// and only then saves the epoch as current, so the log can be ahead of `currentEpoch`. If the log
/// has an entry of an epoch, it also has the whole history before that epoch, so the entry's epoch
/// counts as current. `acceptedEpoch` is never behind the log, unless the files and the log come
/// from different servers or times.
///
/// If the log is ahead of `currentEpoch`, Apache's server starts only if `currentEpoch.tmp` names
/// the new epoch, so `announce` writes that file. Source: QuorumPeer.loadDataBase, ZooKeeper 3.9.5.
package enum EpochFiles {
    package static let current = StateFile.currentEpoch.name
    static let accepted = StateFile.acceptedEpoch.name
    /// The file that holds the log's epoch while the log is ahead of `currentEpoch`.
    private static let announced = StateFile.announcedEpoch.name
    /// A marker file that distinguishes a member's directory, which must have epoch files, from a
    /// standalone server's.
    package static let member = StateFile.member.name
    package static let names = [current, accepted]

    /// Enough bytes for any epoch number.
    private static let maximumByteCount = 32

    /// The epoch in the named file; nil if the file is missing or holds no number.
    package static func epoch<Files: FileSystem & ~Copyable>(
        _ name: String, in files: borrowing Files
    ) throws(StorageError) -> Int64? {
        guard try files.list().contains(where: { $0.name == name }) else { return nil }
        let bytes = try files.read(name, at: 0, count: maximumByteCount)
        return Int64(String(decoding: bytes, as: UTF8.self).prefix { $0.isNumber })
    }

    // MARK: Loading

    /// Loads the epochs of a member whose log ends at `last`. The caller must save the result,
    /// which recreates missing files.
    ///
    /// Source: QuorumPeer.loadDataBase, ZooKeeper 3.9.5. Deviation: files that say -1, which Apache
    /// writes for an empty database that it does not trust, count as missing as long as the
    /// database is empty.
    ///
    /// - Parameter last: zero or less if the database is empty.
    /// - Throws: `corrupt` if the files cannot belong to this log, `missing` if a member has lost
    ///   its epoch files.
    package static func load<Files: FileSystem & ~Copyable>(
        last: Zxid, in files: borrowing Files
    ) throws(StorageError) -> Epochs {
        let isEmpty = last <= .zero
        let epoch = isEmpty ? 0 : Int64(last.epoch)
        var current = try number(Self.current, in: files)
        var accepted = try number(Self.accepted, in: files)
        if isEmpty {
            current = current.map { max(0, $0) }
            accepted = accepted.map { max(0, $0) }
        } else if current == nil || accepted == nil {
            try checkThatNoneIsLost(current == nil ? Self.current : Self.accepted, files)
        }
        if let behind = current, behind < epoch {
            current = try raised(behind, to: last, accepted: accepted, in: files)
        }
        let epochs = Epochs(accepted: accepted ?? epoch, current: current ?? epoch)
        guard epochs.accepted >= epochs.current else {
            throw StorageError(
                .corrupt,
                "\(files.directory)/\(Self.accepted) says \(epochs.accepted), and "
                    + "\(Self.current) \(epochs.current), which was never accepted; "
                    + StorageError.remedy(joiningWithout: files.directory), file: Self.accepted)
        }
        return epochs
    }

    /// - Throws: `corrupt` if the lineage shows that the member has served in a later epoch.
    static func check(_ epochs: Epochs, against summary: LogSummary?, in directory: String)
        throws(StorageError)
    {
        guard let served = summary?.committed, served.beginsEpoch, epochs.current < served.epoch
        else { return }
        throw StorageError(
            .corrupt,
            "\(directory)/\(current) says \(epochs.current), but this member has served in epoch \(served.epoch)"
        )
    }

    /// A member enters an epoch with its leader's whole log, and only a later leader truncates that.
    ///
    /// - Throws: `missing` if the log is shorter now. It would outrank logs that have the rest.
    static func checkLog(
        endingAt last: Zxid, _ epochs: Epochs, _ summary: LogSummary?, in directory: String
    )
        throws(StorageError)
    {
        guard epochs.accepted == epochs.current, let entered = summary?.lineage.epochs.last,
            entered.number == epochs.current, entered.nonce != 0, entered.base.counter > 0,
            last < entered.base
        else { return }
        throw StorageError(
            .missing,
            "the logs of \(directory) end at \(last), but it entered epoch \(entered.number) with \(entered.base); "
                + "check that dataLogDir is right and its disk mounted")
    }

    /// Throws if a member's directory has lost an epoch file. Missing files are fine for a
    /// standalone server that becomes a member, or for a copy of another server's logs and
    /// snapshots.
    private static func checkThatNoneIsLost<Files: FileSystem & ~Copyable>(
        _ name: String, _ files: borrowing Files
    ) throws(StorageError) {
        guard try DirectoryKind(of: files).hasMemberState else { return }
        throw StorageError(
            .missing,
            "\(files.directory)/\(name) is missing, and a member that has forgotten its epochs may "
                + "follow two leaders; \(StorageError.remedy(joiningWithout: files.directory)). If this "
                + "is a copy that a new ensemble begins with, remove \(files.directory)/\(member)",
            file: name)
    }

    /// The current epoch of a member whose log is ahead of `currentEpoch`.
    private static func raised<Files: FileSystem & ~Copyable>(
        _ current: Int64, to last: Zxid, accepted: Int64?, in files: borrowing Files
    ) throws(StorageError) -> Int64 {
        let epoch = Int64(last.epoch)
        guard let accepted, accepted >= epoch else {
            let known =
                accepted.map { "\(Self.accepted) says \($0)" } ?? "there is no \(Self.accepted)"
            throw StorageError(
                .corrupt,
                "\(files.directory)/\(Self.current) says \(current), \(known), and there are "
                    + "transactions up to \(last), which is epoch \(epoch): these files are inconsistent; "
                    + StorageError.remedy(joiningWithout: files.directory), file: Self.current)
        }
        // Apache's server writes a new epoch to `currentEpoch.tmp` first, and may have crashed
        // before renaming that file to `currentEpoch`.
        let announced = try Self.epoch(announced, in: files) ?? epoch
        return (epoch...accepted).contains(announced) ? announced : epoch
    }

    /// Like `epoch`, but throws if the file holds no number: a corrupt epoch must not be treated as
    /// absent.
    private static func number<Files: FileSystem & ~Copyable>(
        _ name: String, in files: borrowing Files
    ) throws(StorageError) -> Int64? {
        guard try files.list().contains(where: { $0.name == name }) else { return nil }
        let bytes = try files.read(name, at: 0, count: maximumByteCount)
        let text = String(decoding: bytes, as: UTF8.self).prefix { !$0.isWhitespace }
        if let number = Int64(text) { return number }
        throw StorageError(
            .corrupt,
            "\(files.directory)/\(name) holds no number, and a member that has forgotten its epochs may "
                + "follow two leaders; \(StorageError.remedy(joiningWithout: files.directory))",
            file: name)
    }

    // MARK: Saving

    /// Saves both epochs durably, the accepted epoch first. A stored epoch is never lowered:
    /// `announce` may have raised the current epoch.
    ///
    /// After an error the files' contents are unknown, and only these same epochs may be saved or
    /// reported. Source: QuorumPeer.writeLongToFile and AtomicFileOutputStream, ZooKeeper 3.9.5,
    /// which do not sync the directory.
    package static func save<Files: FileSystem & ~Copyable>(
        accepted: Int64, current: Int64, in files: inout Files
    ) throws(StorageError) {
        precondition(current >= 0, "an epoch is not negative")
        precondition(current <= accepted, "an epoch is accepted before it is entered")
        try raise([Self.accepted: accepted, Self.current: current], in: &files)
        try removeLeftovers(enteredEpoch: current, &files)
        if try !files.list().contains(where: { $0.name == member }) {
            let text =
                "An ensemble's member keeps its data here, and its epochs beside this file.\n"
            try files.replace(member, with: text)
        }
    }

    /// Records that the log is about to enter an epoch. Call this once all earlier data is durable,
    /// and before the epoch's first entry is logged or a snapshot from the epoch is renamed into
    /// place. The log is then ahead of `currentEpoch` until the epoch is saved there.
    static func announce<Files: FileSystem & ~Copyable>(
        _ epoch: Int64, after last: Zxid, in files: inout Files
    ) throws(StorageError) {
        guard let current = try Self.epoch(current, in: files), current < epoch else { return }
        // If the log is already ahead of `currentEpoch`, save the log's epoch first. Otherwise a
        // restart would take the announced epoch as current, although the log does not have that
        // epoch's history yet.
        try raise([Self.current: Int64(last.epoch)], in: &files)
        try files.replace(announced, with: "\(epoch)")
    }

    private static func raise<Files: FileSystem & ~Copyable>(
        _ epochs: KeyValuePairs<String, Int64>, in files: inout Files
    ) throws(StorageError) {
        var isSynced = false
        for (name, epoch) in epochs where try Self.epoch(name, in: files) ?? -1 < epoch {
            try files.replace(name, with: "\(epoch)")
            isSynced = true
        }
        // An earlier attempt may have replaced the files, but not synced the directory.
        if !isSynced { try files.syncDirectory() }
    }

    /// Overwrites both files unconditionally, for a member that starts over without data.
    static func reset<Files: FileSystem & ~Copyable>(
        accepted: Int64, in files: inout Files
    ) throws(StorageError) {
        try files.replace(Self.accepted, with: "\(accepted)")
        try files.replace(current, with: "0")
        try removeLeftovers(enteredEpoch: .max, &files)
    }

    private static func removeLeftovers<Files: FileSystem & ~Copyable>(
        enteredEpoch: Int64, _ files: inout Files
    ) throws(StorageError) {
        var leftovers = StateFile.allCases.map { FileNames.beingReplaced($0.name) }
        leftovers.append("\(accepted).tmp")
        if try epoch(announced, in: files) ?? 0 <= enteredEpoch { leftovers.append(announced) }
        for entry in try files.list() where leftovers.contains(entry.name) {
            try files.remove(entry.name)
        }
    }
}
