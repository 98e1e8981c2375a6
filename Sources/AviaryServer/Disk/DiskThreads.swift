import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryWire
import Dispatch
import Logging
import NIOCore
import NIOPosix
import Synchronization
import Zab

/// The thread that writes the log and the thread that writes snapshots, each the sole owner of its
/// files.
final class DiskThreads: Sendable {
    private let logThread = NIOThreadPool(numberOfThreads: 1)
    let snapshotThread = NIOThreadPool(numberOfThreads: 1)
    /// Reads the log for learners. This has its own thread because an election may be waiting for
    /// the read.
    let historyThread = NIOThreadPool(numberOfThreads: 1)
    /// Records the commit point in `dataDir`, so that the log never waits for that disk.
    let noteThread = NIOThreadPool(numberOfThreads: 1)
    let pendingNote = Mutex<Zxid?>(nil)
    /// The health of the disk of `dataDir`, judged by the writes of the commit point.
    let dataDirHealth = Mutex(Health())
    /// For `dataDir`, and then for `dataLogDir` if that is another directory.
    private let probes: [DirectoryProbe]
    let inventory: Mutex<Inventory>
    /// Nil while the files are damaged, or have no snapshot.
    let neededFiles: Mutex<NeededFiles?>
    /// Looks for deleted files, so that the log never waits for a listing of `dataDir`.
    let fileCheckQueue = DispatchQueue(label: "aviary.files")
    let isCheckingFiles = Atomic(false)
    let log: Mutex<TransactionLog<PosixFiles>>
    let snapshots: Mutex<SnapshotStore<PosixFiles>>
    /// An ensemble member's additional files; nil in a standalone server.
    let member: Mutex<MemberFiles?>
    /// Where a standalone server records its newest log; nil in a member.
    let standaloneDirectory: String?
    /// The zxid in the name of the recorded log; nil if the next sync has to record it.
    let recordedLog = Mutex<Zxid?>(nil)
    private let health = Mutex(Health())
    let purger: Purger
    /// Apart from `faults`, which decide who may lead and which changes of members are allowed. A member
    /// without snapshots still logs and votes, and its repair may need such a change.
    let snapshotRetry = Mutex(SnapshotRetry())
    /// Lifts the rate limit of snapshots, whose old trees might not fit into memory.
    let hurriesSnapshots = Atomic(false)
    private let slowSyncMilliseconds: Int64
    let measured: Mutex<DiskStatistics>
    private let memory = Mutex(Memory())
    let cancellations = Atomic(0)
    /// This server's directories as arguments of `aviary data`, quoted for a shell.
    let dataArguments: String
    let logger: Logger
    /// Called after a permanent storage failure.
    let failed: @Sendable (StorageError) -> Void

    init(
        locks: consuming sending DataDirectory.Locks,
        log: consuming sending TransactionLog<PosixFiles>,
        snapshots: consuming sending SnapshotStore<PosixFiles>,
        member: consuming sending MemberFiles?, neededFiles: NeededFiles?,
        _ configuration: ServerConfiguration,
        statistics: DiskStatistics, logger: Logger,
        failed: @escaping @Sendable (StorageError) -> Void
    ) {
        let copies = StateCopies(dataDir: configuration.dataDir)
        inventory = Mutex(Inventory(locks: consume locks, copies: copies))
        self.neededFiles = Mutex(neededFiles)
        self.log = Mutex(log)
        self.snapshots = Mutex(snapshots)
        self.member = Mutex(member)
        purger = Purger(configuration, logger)
        let (data, logs) = (configuration.snapshotDirectory, configuration.logDirectory)
        standaloneDirectory = configuration.ensemble == nil ? data : nil
        probes = (data == logs ? [data] : [data, logs]).map { DirectoryProbe($0, logger) }
        slowSyncMilliseconds = Int64(configuration.fsyncWarningThresholdMilliseconds)
        measured = Mutex(statistics)
        dataArguments = configuration.dataArguments
        self.logger = logger
        self.failed = failed
        logThread.start()
        snapshotThread.start()
        guard configuration.ensemble != nil else { return }
        noteThread.start()
        historyThread.start()
    }

    var statistics: DiskStatistics { measured.withLock { $0 } }

    func resetStatistics() { measured.withLock { $0 = DiskStatistics() } }

    /// Returns unused memory to the system, on the snapshot thread, where a delay is harmless.
    func tidyMemory() {
        snapshotThread.submit { state in
            guard case .active = state else { return }
            self.memory.withLock { $0.tidy() }
        }
    }

    /// Cancels all snapshots requested so far; a running snapshot stops within one chunk. Urgent
    /// work must not wait for a snapshot, and after a truncation or a replacement the snapshot
    /// would hold a discarded history.
    func cancelSnapshots() { cancellations.add(1, ordering: .sequentiallyConsistent) }

    /// Stops the threads after pending log writes have finished, and unlocks the directories.
    func stop(_ driver: ServerDriver) async throws {
        defer { inventory.withLock { $0.locks = nil } }
        // A shutdown cancels work that has not begun. That may include writes which a quorum has committed.
        await withCheckedContinuation { done in logThread.submit { _ in done.resume() } }
        try await logThread.shutdownGracefully()
        cancelSnapshots()
        try await noteThread.shutdownGracefully()
        try await historyThread.shutdownGracefully()
        try await snapshotThread.shutdownGracefully()

        let committed = try await driver.settledCommitPoint()
        replaceLostFilesAtStop(driver)
        if let committed { recordAtStop(committed) }
    }

    /// Wakes the idle log thread to execute the driver's pending operations.
    func wake(_ driver: ServerDriver) {
        logThread.submit { state in
            guard case .active = state else { return }
            self.carryOutOrders(of: driver)
        }
    }

    /// Group commit: writes everything queued with one sync, notifies the core, and repeats.
    private func carryOutOrders(of driver: ServerDriver) {
        var executor = DiskExecutor()
        while case (var lists, let waitingSince)? = driver.takeDiskOrders() {
            let times = BatchTimes(
                waitingSince: waitingSince, takenAt: Clock.now.monotonicMilliseconds)
            for list in exchange(&lists, with: []) { executor.enqueue(list) }
            var byteCount = 0
            defer { driver.noteLogged(byteCount: byteCount) }
            func next(_ log: inout TransactionLog<PosixFiles>) -> DiskExecutor.Step? {
                executor.next(after: log.lastZxid) { run in
                    log.append(run)
                    byteCount += run.byteCount
                }
            }
            while let step = log.withLock({ next(&$0) }) {
                guard carryOut(step, times, driver) else { return }
                executor.finished(step)
                let hasFreedTree = if case .perform(.release) = step { true } else { false }
                _ = consume step
                if hasFreedTree { Memory.trim() }
            }
        }
    }

    /// When a batch of effects was queued and taken, in monotonic milliseconds.
    private struct BatchTimes {
        let waitingSince: Int64
        let takenAt: Int64
    }

    /// - Returns: false if the server stops, or the failure is permanent.
    private func carryOut(_ step: DiskExecutor.Step, _ times: BatchTimes, _ driver: ServerDriver)
        -> Bool
    {
        switch step {
        case .sync(let last, let count):
            let start = Clock.now.monotonicMilliseconds
            guard persist(driver, { log throws(StorageError) in try log.flush() }) else {
                return false
            }
            measure(times, count: count, flushedFrom: start, to: Clock.now.monotonicMilliseconds)
            recordNewLog()
            driver.persisted(last)
        case .enterEpoch(let zxid):
            return persist(driver, changesState: true) { log throws(StorageError) in
                try withMember { member throws(StorageError) in
                    try log.enterEpoch(of: zxid, announcingIn: &member.directory)
                }
            }
        case .perform(.rollLog):
            return persist(driver) { log throws(StorageError) in try log.roll() }
        case .perform(.writeSnapshot(let snapshot)):
            recordLogBeforeSnapshot()
            write(snapshot, driver)
        case .perform(.noteCommitted(let zxid)): note(committed: zxid)
        case .perform(let order): return carryOut(order, driver)
        }
        return true
    }

    /// Retries a log operation until it succeeds. Appended entries are kept meanwhile.
    ///
    /// - Parameter changesState: whether it also writes small files.
    /// - Returns: false if the server stops, or the failure is permanent.
    private func persist(
        _ driver: ServerDriver, changesState: Bool = false,
        _ body: (inout TransactionLog<PosixFiles>) throws(StorageError) -> Void
    ) -> Bool {
        health.withLock { $0.busySince = Clock.now.monotonicMilliseconds }
        func attempt() throws(StorageError) {
            try log.withLock { log throws(StorageError) in
                try body(&log)
                guard let newest = log.newest else { return }
                let isOpen = log.isOpen
                neededFiles.withLock { $0?.note(newest, isOpen: isOpen) }
            }
        }

        let isTransient = { (error: StorageError) in error.code == .failed }
        return retry(
            driver, while: isTransient,
            needing: .log(byteCount: log.withLock { $0.pendingByteCount })
        ) { () throws(StorageError) in
            if changesState { try changingFiles(attempt) } else { try attempt() }
        }
    }

    /// Repeats an operation of the log thread until it succeeds, and makes room for it on a full disk.
    ///
    /// - Returns: false if the server stops, or the failure is permanent.
    func retry(
        _ driver: ServerDriver, while isTransient: (StorageError) -> Bool,
        needing need: @autoclosure () -> Purger.Store.Need, _ body: () throws(StorageError) -> Void
    ) -> Bool {
        while true {
            do throws(StorageError) {
                try body()
                let isRecovered = health.withLock { $0.succeeded() }
                if isRecovered {
                    driver.storageHealthChanged()
                    logger.notice("the log can be written again")
                }
                return true
            } catch {
                guard isTransient(error) else {
                    failed(error)
                    return false
                }
                if error.isOutOfSpace && makeRoom(for: need()) { continue }
                reportFailure(error, driver)
            }
            if driver.isStopped { return false }
            sleep(Self.retrySeconds)
        }
    }

    private static let retrySeconds: UInt32 = 1

    /// - Returns: false if nothing can be deleted, if damaged files await their repair, or if a snapshot
    ///   is being written, since waiting for it would take too long.
    private func makeRoom(for need: Purger.Store.Need) -> Bool {
        if member.withLock({ $0?.state.repair != nil }) { return false }
        return snapshots.withLockIfAvailable { purger.makeRoom(in: &$0, for: need) } == true
    }

    private func reportFailure(_ error: StorageError, _ driver: ServerDriver) {
        let (isFirst, shouldReport) = health.withLock { health in
            (
                health.failed(at: Clock.now.monotonicMilliseconds, cause: error.cause),
                health.isReportDue
            )
        }
        measured.withLock { $0.logErrors += 1 }
        if isFirst { driver.storageHealthChanged() }
        if shouldReport {
            logger.error(
                "the log cannot be written; writes wait, reads continue, retrying",
                metadata: ["error": "\(error)"])
        }
    }

    private func measure(_ batch: BatchTimes, count: Int, flushedFrom start: Int64, to end: Int64) {
        let milliseconds = end - start
        measured.withLock { measured in
            measured.syncTimes.add(milliseconds)
            measured.fastestRecentSync = min(measured.fastestRecentSync ?? .max, milliseconds)
            if milliseconds > slowSyncMilliseconds { measured.slowSyncs += 1 }
            measured.batchSizes.add(Int64(count))
            measured.log.count += count
            measured.log.sizes.add(Int64(count))
            measured.log.waits.add(batch.takenAt - batch.waitingSince)
            measured.log.flushes.add(milliseconds)
            measured.log.waitsAndFlushes.add(end - batch.waitingSince)
            measured.log.work.add(end - batch.takenAt)
        }
        if milliseconds > slowSyncMilliseconds {
            logger.warning(
                "slow fsync of the transaction log", metadata: ["milliseconds": "\(milliseconds)"])
        }
    }

    /// Checks whether a disk has stalled. To be called periodically from another thread.
    func lookAtHealth(of driver: ServerDriver) {
        let now = Clock.now.monotonicMilliseconds
        for probe in probes { probe.run(at: now) }
        if dataDirHealth.withLock({ $0.newlyStalled(at: now) }) != nil {
            logger.error("the disk of dataDir is stalled; snapshots and elections will wait for it")
        }
        let stalledFor = health.withLock { $0.newlyStalled(at: now) }
        guard let stalledFor else { return }
        driver.storageHealthChanged()
        logger.error(
            "the disk is stalled in a write or fsync; writes wait, reads continue",
            metadata: ["milliseconds": "\(stalledFor)"])
    }

    /// Begins a synced write to each directory.
    ///
    /// - Returns: how long the earlier ones or the log's syncs since the last call took; nil after a failure.
    func probeSyncs() -> Int64? {
        for probe in probes { probe.run(at: Clock.now.monotonicMilliseconds, syncs: true) }
        let log = measured.withLock { $0.fastestRecentSync.take() }
        return faults.isEmpty ? probes.map(\.syncMilliseconds).reduce(log ?? 0, max) : nil
    }

    /// Whether writes can be made durable now.
    var isLogWritable: Bool { health.withLock { !$0.isStalled } }

    var faults: DiskFaults {
        DiskFaults(
            log: health.withLock { $0.fault },
            dataDir: probes[0].fault ?? dataDirHealth.withLock { $0.fault },
            dataLogDir: probes.last?.fault)
    }
}
