import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryWire

/// A dry run of a server's startup, in memory and with the server's own code.
struct StartupDryRun {
    private let configuration: ServerConfiguration?
    private(set) var recovery = Recovery(.tools)
    /// The member's startup state; nil unless the `zoo.cfg` is a member's. It is set even if the
    /// files are damaged.
    private(set) var member: MemberStartup?

    init(_ configuration: ServerConfiguration?) {
        self.configuration = configuration
    }

    /// - Throws: for any damage, even damage that a member would repair from its leader.
    mutating func run(_ files: borrowing ServerFiles, _ logs: borrowing ServerFiles)
        throws(StorageError) -> DataTree
    {
        guard var settings = try configuration?.startupSettings() else {
            recovery = Recovery(try standaloneSettings(files))
            return try recovery.dryRun(snapshots: files, logs: logs)
        }
        settings.recovery.extendedTypes = true
        settings.recovery.historyLimit = 0
        var startup = MemberStartup(settings)
        defer { (member, recovery) = (startup, startup.recovery) }
        let marked = try SelfContainedMark.end(in: files)
        let tree = try startup.dryRun(snapshots: files, logs: logs)
        if let repair = startup.repair { throw repair.cause }
        try SelfContainedMark.check(tree.lastProcessedZxid, reaches: marked, in: files)
        return tree
    }

    /// Like `run`, but retries once, because files may briefly look damaged while a server writes them.
    mutating func runBesideServer(_ files: borrowing ServerFiles, _ logs: borrowing ServerFiles)
        throws(StorageError) -> DataTree
    {
        do throws(StorageError) {
            return try run(files, logs)
        } catch {
            Clock.sleep(milliseconds: 50)
        }
        return try run(files, logs)
    }

    /// Fails on files that a server would start on, but that have no data: those of a bare mount point, or
    /// of a member that has not yet received any from a leader.
    static func requireData(_ files: borrowing ServerFiles, _ logs: borrowing ServerFiles)
        throws(StorageError)
    {
        guard let newest = try SnapshotFile.all(in: files).last else {
            throw StorageError(
                .missing,
                "there is no snapshot in \(files.directory), so it has no data; name the directory that "
                    + "contains version-2, and check that its disk is mounted")
        }
        guard newest.zxid <= .zero, try LogFile.names(in: logs).isEmpty,
            try files.contains(RecoveringFile.name)
        else { return }
        throw StorageError(
            .missing,
            "there is no data in \(files.directory), since its member had not joined the ensemble; use "
                + "another member's data or backup")
    }

    private func standaloneSettings(_ files: borrowing ServerFiles) throws(StorageError)
        -> Recovery.Settings
    {
        guard let configuration else {
            // The files may be a member's, so they must pass a member's checks too.
            try Repair.checkNoneIsUnfinished(in: files)
            var settings = Recovery.Settings.tools
            settings.summary = try LineageFile.load(last: .zero, in: files)
            return settings
        }
        try configuration.checkStandaloneStart(on: StoredMembership.load(from: files))
        var settings = configuration.recoverySettings()
        settings.extendedTypes = true
        return settings
    }
}
