import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryWire
import Zab

/// The data and log directories of a server, locked, recovered and ready to be written.
struct DataDirectory: ~Copyable {
    struct Locks: ~Copyable, Sendable {
        var data: LockedDirectory
        /// The lock on the log directory; nil if the log is in the data directory.
        var log: LockedDirectory?

        private var logPath: String {
            switch log {
            case .some(let directory): return directory.path
            case .none: return data.path
            }
        }

        mutating func reclaim() throws(StorageError) {
            try data.reclaim()
            try log?.reclaim()
        }

        /// The names of the files that are of use, after those that have been emptied are gone.
        func names(discardingEmptied needed: NeededFiles?) throws(StorageError) -> [String] {
            let present = try names()
            guard var needed else { return present }
            needed.advance(among: present)

            var files = try PosixFiles(reading: data.path)
            var logFiles = try PosixFiles(reading: logPath)
            guard try needed.discardEmptied(snapshots: &files, logs: &logFiles) else {
                return present
            }
            return try names()
        }

        /// The logs come first, because a purge removes them only after a newer snapshot exists.
        func names() throws(StorageError) -> [String] { try (log?.names() ?? []) + data.names() }
    }

    let locks: Locks
    let tree: DataTree
    let log: TransactionLog<PosixFiles>
    let snapshots: SnapshotStore<PosixFiles>
    /// Nil if the files are damaged, or have no snapshot.
    let neededFiles: NeededFiles?
    /// The number of transactions replayed from the log.
    let replayed: Int
    let statistics: DiskStatistics
    /// Notes from recovery, to be logged.
    let notes: [StartupNote]
    /// The additional files of an ensemble member; nil in a standalone server.
    let member: MemberFiles?
    let recovered: QuorumPeer.Recovered
    /// See `ServerCore.standaloneLossPoint`.
    let lossPoint: Zxid?
    /// The ensemble membership at startup; nil in a standalone server.
    let membership: StoredMembership?
    /// The members known to support Keeper's extensions.
    let supporters: [ServerID]

    /// Checks that the data is where the configuration says. Only reads.
    static func checkPaths(of configuration: ServerConfiguration) throws(StorageError) {
        for path in [configuration.dataDir, configuration.dataLogDir] where FileKind(path) == .file
        {
            throw StorageError(.failed, "cannot use \(path): Not a directory")
        }
        let paths = [configuration.snapshotDirectory, configuration.logDirectory]
        if !configuration.dataDirAutocreate {
            for path in paths { _ = try PosixFiles(reading: path) }
        }
        try configuration.checkForMisplacedFiles()
        try configuration.checkForBackup()
        if configuration.requiresData, configuration.ensemble == nil {
            try checkHasData(configuration)
        }
        try NewestLog.check(snapshots: paths[0], logs: paths[1])
    }

    private static func checkHasData(_ configuration: ServerConfiguration) throws(StorageError) {
        var finding = "there is no data in \(configuration.snapshotDirectory)"
        var isDenied = false
        do {
            let snapshots = try PosixFiles(reading: configuration.snapshotDirectory)
            // A restored directory has no log yet.
            if try SelfContainedMark.exists(in: snapshots) { return }
            if try !LogFile.names(in: PosixFiles(reading: configuration.logDirectory)).isEmpty {
                return
            }
            if try !SnapshotFile.all(in: snapshots).isEmpty { return }
        } catch {
            (finding, isDenied) = (error.finding, error.isDenied)
        }
        throw StorageError(
            .failed,
            "\(finding), and requireData=true; has the data been moved there, and can the service see its disk?",
            isDenied: isDenied
        )
    }

    init(_ configuration: ServerConfiguration) throws(StorageError) {
        let (dataPath, logPath) = (configuration.snapshotDirectory, configuration.logDirectory)
        var dataFiles = try PosixFiles(directory: dataPath)
        let dataLock = try LockedDirectory(dataFiles)
        try configuration.checkForBackup()
        try NewestLog.check(snapshots: dataPath, logs: logPath)
        let hadLogDirectory = Files.exists(logPath)
        var logFiles = try PosixFiles(directory: logPath)
        let areApart = logFiles.directory != dataFiles.directory
        let locks = Locks(data: dataLock, log: areApart ? try LockedDirectory(logFiles) : nil)
        var notes: [StartupNote] = []
        try Self.checkSync(of: dataFiles, &notes)
        if areApart { try Self.checkSync(of: logFiles, &notes) }

        let start = Clock.now.monotonicMilliseconds
        var startup = try configuration.startupSettings().map(MemberStartup.init)
        var recovery = Recovery(configuration.recoverySettings())
        let tree: DataTree
        if var member = startup {
            tree = try member.recover(snapshots: &dataFiles, logs: &logFiles)
            // A damaged member changes no other file yet, but its leader may replace the recorded log.
            try dataFiles.removeDurably([NewestLog.fileName])
            (startup, recovery) = (member, member.recovery)
            notes += member.notes
        } else {
            tree = try Self.recoverAlone(configuration, &recovery, &dataFiles, &logFiles, &notes)
            if !hadLogDirectory, !recovery.isNew, try !SelfContainedMark.exists(in: dataFiles) {
                notes.warning(
                    "\(logFiles.directory) did not exist, so the server starts from its snapshot alone; if it has "
                        + "logged before, stop it now and check that the log disk is mounted")
            }
        }
        try dataFiles.removeFiles(lasting: .untilServerStarts)
        try PriorService.record(in: &dataFiles)
        let lossPoint = try StandaloneInterlude.lossPoint(of: tree, in: dataFiles)
        let statistics = Self.statistics(of: recovery, begunAt: start)
        let supporters = Self.supporters(in: dataFiles, &notes)
        var store = SnapshotStore(
            files: dataFiles, logFiles: try PosixFiles(directory: logPath),
            compression: configuration.snapshotCompression)
        if configuration.retention.isEnabled {
            store.maximumReplacements = ReplacedFiles.maximumRetainedCount
        }
        // Recovery rejects a log without a snapshot, so write a snapshot before the first log
        // entry.
        if recovery.isNew { try store.write(tree.snapshot) }

        let needed =
            startup?.repair == nil
            ? NeededFiles(among: try locks.names(), upTo: tree.lastProcessedZxid) : nil

        var member: MemberFiles?
        if let startup {
            // The `initialize` file is valid for one start only.
            if !recovery.isUninitialized { try? Files.remove(configuration.initializeFile) }
            member = MemberFiles(
                state: startup.state, directory: try PosixFiles(directory: dataPath),
                mirror: Self.membershipFiles(configuration, &notes),
                catchUp: CatchUpReader(logDirectory: logFiles.directory))
        }
        membership = startup?.membership
        self.supporters = supporters
        self.lossPoint = lossPoint
        self.member = member
        log = TransactionLog(
            files: logFiles, preallocateBytes: Self.preallocation(configuration, &notes),
            sizeLimitBytes: configuration.txnLogSizeLimitKiB << 10,
            lastZxid: tree.lastProcessedZxid)
        snapshots = store
        neededFiles = needed
        self.locks = locks
        recovered = startup?.recovered ?? QuorumPeer.Recovered(lastZxid: tree.lastProcessedZxid)
        self.statistics = statistics
        replayed = recovery.replayed
        self.notes = notes + recovery.findings
        self.tree = tree
    }

    private static func recoverAlone(
        _ configuration: ServerConfiguration, _ recovery: inout Recovery, _ files: inout PosixFiles,
        _ logFiles: inout PosixFiles, _ notes: inout [StartupNote]
    ) throws(StorageError) -> DataTree {
        try configuration.checkStandaloneStart(on: StoredMembership.load(from: files))
        try Repair.checkNoneIsUnfinished(in: files)
        let tree = try recovery.recover(snapshots: &files, logs: &logFiles)

        // Recovery may have removed an empty log, and another server may have added some.
        try NewestLog.save(upTo: tree.lastProcessedZxid, of: logFiles, in: &files)
        try StandaloneInterlude.begin(with: tree, on: configuration.core.server, in: &files, &notes)
        return tree
    }

    private static func statistics(of recovery: Recovery, begunAt start: Int64) -> DiskStatistics {
        var statistics = DiskStatistics()
        statistics.recoveryTime.add(Clock.now.monotonicMilliseconds - start)
        statistics.transactionsLoaded.add(Int64(recovery.replayed))
        statistics.snapshotLoadTime.add(recovery.snapshotTime)
        statistics.logLoadTime.add(recovery.logTime)
        return statistics
    }

    private static let maximumPreallocationKiB = 256 << 10
    private static let preallocationsPerDisk = 16

    private static func preallocation(
        _ configuration: ServerConfiguration, _ notes: inout [StartupNote]
    )
        -> Int
    {
        if configuration.preAllocSizeKiB > maximumPreallocationKiB {
            notes.warning("preAllocSize is in KiB, and is capped at \(maximumPreallocationKiB)")
        }
        let bytes = min(configuration.preAllocSizeKiB, maximumPreallocationKiB) << 10
        guard let disk = Files.space(at: configuration.logDirectory), disk.size > 0 else {
            return bytes
        }
        return min(bytes, disk.size / preallocationsPerDisk)
    }

    private static func supporters(in files: borrowing PosixFiles, _ notes: inout [StartupNote])
        -> [ServerID]
    {
        if let supporters = ServerListFile.supporters.load(in: files) { return supporters }
        notes.warning("ignoring the corrupt file \(ServerListFile.supporters.name)")
        return []
    }

    private static func membershipFiles(
        _ configuration: ServerConfiguration, _ notes: inout [StartupNote]
    ) -> MembershipFiles? {
        guard configuration.core.reconfigEnabled, let file = configuration.file else { return nil }
        do throws(StorageError) {
            var files = try MembershipFiles(beside: file)
            if configuration.dynamicConfigFile == nil { try files.backUp() }
            return files
        } catch {
            notes.notice(
                "cannot rewrite \(file) (\(error.cause ?? error.message)); reconfigurations are stored with the data only"
            )
            return nil
        }
    }

    private static func checkSync(
        of files: borrowing PosixFiles, _ notes: inout [StartupNote]
    ) throws(StorageError) {
        if try files.canSyncDirectory() { return }
        notes.warning(
            "the file system of \(files.directory) cannot fsync directories: a log or snapshot that was "
                + "created shortly before a power failure may be missing after it")
    }
}
