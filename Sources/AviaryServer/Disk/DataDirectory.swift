import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryWire
import Zab

/// The data and log directories of a server, locked, recovered and ready to be written.
struct DataDirectory: ~Copyable {
    struct Locks: ~Copyable {
        let data: DirectoryLock
        /// Nil if the log lies with the data.
        let log: DirectoryLock?
    }

    let locks: Locks
    let tree: DataTree
    let log: TransactionLog<PosixFiles>
    let snapshots: SnapshotStore<PosixFiles>
    /// Transactions that were replayed.
    let replayed: Int
    let statistics: DiskStatistics
    /// What was out of the ordinary.
    let notes: [String]
    /// What a member of an ensemble needs besides; nil in a standalone server.
    let member: MemberFiles?
    let recovered: QuorumPeer.Recovered
    /// The members to start with; nil in a standalone server.
    let membership: StoredMembership?

    init(_ configuration: ServerConfiguration) throws(StorageError) {
        let (dataPath, logPath) = (configuration.snapshotDirectory, configuration.logDirectory)
        if !configuration.dataDirAutocreate {
            for path in [dataPath, logPath] { _ = try PosixFiles(reading: path) }
        }
        var dataFiles = try PosixFiles(directory: dataPath)
        let dataLock = try DirectoryLock(dataFiles)
        let logMark = try SeparateLogMark(configuration)
        var logFiles = try PosixFiles(directory: logPath)
        let areApart = logFiles.directory != dataFiles.directory
        let locks = Locks(data: dataLock, log: areApart ? try DirectoryLock(logFiles) : nil)
        var notes: [String] = []
        try Self.checkSync(of: dataFiles, &notes)
        if areApart { try Self.checkSync(of: logFiles, &notes) }

        let initializeFile = InitializeFile(configuration)
        let settings = Self.recoverySettings(configuration, initializeFile)
        let start = Clock.now.monotonicMilliseconds
        var memberStart = try MemberStart(configuration, settings, in: dataFiles)
        var recovery = Recovery(settings)
        let tree: DataTree
        if var start = memberStart {
            tree = try start.recover(snapshots: &dataFiles, logs: &logFiles, notes: &notes)
            (memberStart, recovery) = (start, start.recovery)
        } else {
            try StoredMembership.load(from: dataFiles)?.checkStandaloneStart(configuration)
            tree = try recovery.recover(snapshots: &dataFiles, logs: &logFiles)
            try StandaloneInterlude.begin(after: tree.lastProcessedZxid, in: &dataFiles, &notes)
        }
        try logMark?.update(in: &dataFiles, logDirectory: logFiles.directory, notes: &notes)
        try SelfContainedMark.remove(in: &dataFiles)
        var statistics = DiskStatistics()
        statistics.recoveryTime.add(Clock.now.monotonicMilliseconds - start)
        statistics.transactionsLoaded.add(Int64(recovery.replayed))
        statistics.snapshotLoadTime.add(recovery.snapshotTime)
        statistics.logLoadTime.add(recovery.logTime)
        var store = SnapshotStore(
            files: dataFiles, logFiles: try PosixFiles(directory: logPath),
            compression: configuration.snapshotCompression)
        // A log without a snapshot is not believed, so there is one before the first entry.
        if recovery.isNew { try store.write(tree.snapshot) }

        var recovered = QuorumPeer.Recovered(lastZxid: tree.lastProcessedZxid)
        let membership = memberStart?.membership(tree, notes: &notes)
        var member: MemberFiles?
        if let memberStart, let membership {
            recovered = memberStart.recovered(tree, isMeantToBeEmpty: initializeFile.exists)
            if !recovery.isUninitialized { initializeFile.remove() }
            member = MemberFiles(
                epochFiles: try PosixFiles(directory: dataPath), membership: membership,
                membershipFiles: Self.membershipFiles(configuration, &notes),
                repair: memberStart.repair,
                logDirectory: logFiles.directory, recovery: settings)
        }
        self.membership = membership
        self.member = member
        log = TransactionLog(
            files: logFiles, preallocateBytes: configuration.preAllocSizeKiB << 10,
            sizeLimitBytes: configuration.txnLogSizeLimitKiB << 10,
            lastZxid: tree.lastProcessedZxid)
        snapshots = store
        self.locks = locks
        self.recovered = recovered
        self.statistics = statistics
        replayed = recovery.replayed
        self.notes = notes + recovery.notes
        self.tree = tree
    }

    private static func recoverySettings(
        _ configuration: ServerConfiguration, _ initializeFile: InitializeFile
    ) -> Recovery.Settings {
        var settings = Recovery.Settings(hashSeed: .random(in: 1...UInt64.max))
        settings.clock = { Clock.now.monotonicMilliseconds }
        settings.extendedTypes = configuration.core.extendedTypes
        settings.trustsEmpty = configuration.snapshotTrustEmpty
        if configuration.ensemble != nil {
            settings.keepsOrphans = true
            settings.historyLimit = configuration.quorum.historyLimit
            settings.trustsEmptyDatabase =
                configuration.databaseAutocreate || initializeFile.exists
        }
        return settings
    }

    private static func membershipFiles(
        _ configuration: ServerConfiguration, _ notes: inout [String]
    ) -> MembershipFiles? {
        guard configuration.core.reconfigEnabled, let file = configuration.file else { return nil }
        do throws(StorageError) {
            var files = try MembershipFiles(beside: file)
            if configuration.dynamicConfigFile == nil { try files.backUp() }
            return files
        } catch {
            notes.append(
                "cannot rewrite \(file) (\(error.cause ?? error.message)); reconfigurations are stored with the data only"
            )
            return nil
        }
    }

    private static func checkSync(
        of files: borrowing PosixFiles, _ notes: inout [String]
    ) throws(StorageError) {
        if try files.canSyncDirectory() { return }
        notes.append(
            "the file system of \(files.directory) cannot fsync directories: a log or snapshot that was "
                + "created shortly before a power failure may be missing after it")
    }
}
