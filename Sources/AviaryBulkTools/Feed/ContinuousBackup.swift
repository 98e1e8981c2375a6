import AviaryCommandLine
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire
import NIOCore

/// `aviary backup --follow`: writes an ensemble's committed transactions to a directory as they happen.
final class ContinuousBackup: FeedConsumer {
    private enum State {
        /// No log is open, as at the start or after a full disk. Left by resuming the folder's
        /// history or, if there is none, when a snapshot begins to arrive.
        case closed
        /// The folder's history is damaged, and may have diverged too. Left when a server has judged its cursor.
        case checking(FeedCursor)
        /// The folder's history cannot go on. Left when a snapshot begins to arrive.
        case ended(BackupFolder.Ending)
        /// Left when the snapshot is complete and replaces the folder's history, or the stream breaks.
        case downloading(SnapshotDownload, after: BackupFolder.Ending?)
        /// The stream continues the folder's history. Left after a gap, damage or a full disk.
        case following(OpenHistory)

        init(closedAfter ending: BackupFolder.Ending?) {
            if let ending { self = .ended(ending) } else { self = .closed }
        }

        /// Why the folder's history cannot go on; nil if it can, or there is none.
        var ending: BackupFolder.Ending? {
            switch self {
            case .ended(let ending): return ending
            case .downloading(_, let ending): return ending
            case .checking: return .damaged
            case .closed, .following: return nil
            }
        }

        var history: OpenHistory? {
            guard case .following(let history) = self else { return nil }
            return history
        }
    }

    /// Besides each progress mark, the log is synced after this many bytes.
    private static let maximumPendingBytes = 4 << 20

    private let folder: BackupFolder
    private let keep: Retention
    private let isJSON: Bool
    private var state = State.closed
    /// Keeps a server from starting on the files while they are written. It is taken before the log is
    /// opened, and so also covers the recovery from a disk that is too full to open it.
    private var lock: DirectoryLock?
    /// These two describe the folder's history, and so outlast a log that a full disk has closed.
    private var scanner = HistoryScanner()
    private var status = BackupStatus()
    /// The size of the newest snapshot. It also estimates the room that the next one needs.
    private var snapshotBytes = 0
    private var space = BackupSpace()
    private var hasRetriedWrite = false

    var cursor: FeedCursor? {
        if case .checking(let cursor) = state { return cursor }
        guard let history = state.history else { return nil }
        return history.log.cursor
    }

    init(_ path: String, keep: Retention, isJSON: Bool) throws(StorageError) {
        folder = try BackupFolder(path)
        self.keep = keep
        self.isJSON = isJSON
    }

    /// Runs until the task is cancelled, or an error needs an operator.
    func run(_ follower: FeedFollower) async throws {
        while !Task.isCancelled {
            do {
                if case .closed = state, Files.exists(folder.current) { try resume() }
                try await follower.follow(self)
            } catch let error as FeedError where error.kind == .expired || error.kind == .diverged {
                let last = state.history?.log.lastZxid ?? cursor?.zxid ?? .zero
                report(
                    error.kind == .expired ? "gap" : "diverged",
                    "the backup cannot continue after \(last), and begins again with a "
                        + "new snapshot: \(error.finding)")
                await closeHistory(after: error.kind == .expired ? state.ending ?? .gap : .diverged)
            } catch let error as StorageError where error.isDamage && state.ending == nil {
                report("damaged", "the backup begins again with a new snapshot: \(error.finding)")
                await closeHistory(after: .damaged)
                if let marked = try? BackupLog.cursor(in: PosixFiles(reading: folder.current)) {
                    state = .checking(marked)
                }
            } catch let error as StorageError where error.isOutOfSpace {
                guard try await recoverFromFullDisk() else { throw error }
                await closeHistory(after: state.ending)
            }
        }
    }

    private func resume() throws(StorageError) {
        let files = try BackupFolder.open(folder.current)
        lock = nil
        lock = try DirectoryLock(files)

        guard let marked = try BackupLog.cursor(in: files) else {
            throw StorageError(
                .corrupt, "\(folder.current)/\(SelfContainedMark.name) has no cursor")
        }
        let resumed = try BackupLog(resuming: files, from: marked)
        guard let newest = try BackupUpkeep.store(in: folder.current).newest() else {
            throw StorageError(.missing, "\(folder.current) has no snapshot")
        }

        let seconds = (try? Files.status(of: "\(folder.current)/\(newest.name)").modified) ?? 0
        let history = OpenHistory(
            resumed, snapshotMilliseconds: seconds * 1000, logBytes: newest.logBytes)
        snapshotBytes = newest.bytes
        report("ready", "\(folder.path) holds everything up to \(history.log.lastZxid)")
        state = .following(history)
        status.lastGap = folder.lastGap ?? 0
        status.lastDivergence = folder.lastDivergence ?? 0
    }

    /// - Parameter ending: nil if the history can be resumed.
    private func closeHistory(after ending: BackupFolder.Ending?) async {
        // The upkeep writes and deletes files on its own thread, so the lock must outlast it.
        await state.history?.upkeep?.waitUntilEnded()
        state = State(closedAfter: ending)
        lock = nil
    }

    // MARK: The stream

    func take(_ message: FeedDecoder.Message, from connection: WordConnection) throws -> Bool {
        if case .checking = state {
            if message.provesService { state = .ended(.damaged) }
            return !message.provesService
        }

        switch message {
        case .reset:
            // A server sends its tree only to a reader without a cursor.
            guard state.history == nil else { throw FeedDecoder.Unreadable() }
            let download = SnapshotDownload(into: try folder.prepareIncoming())
            state = .downloading(download, after: state.ending)
        case .snapshot(let piece):
            if case .downloading(let download, _) = state { try download.append(piece) }
        case .entries(let piece, let next):
            guard let history = state.history, history.log.append(piece, upTo: next) else {
                throw FeedDecoder.Unreadable()
            }
            history.logBytes += piece.readableBytes
            if history.log.pendingBytes >= Self.maximumPendingBytes {
                try commit(history, isCurrent: false)
            }
        case .progress(_, let mark):
            guard let next = mark.cursor else { break }

            // The first cursor after a snapshot says that the snapshot is complete.
            if case .downloading(let download, let ending) = state {
                state = State(closedAfter: ending)
                try install(download, at: next, takenAt: mark.timeMilliseconds)
            }

            status.end = 0
            if let history = state.history {
                history.log.advance(to: next, confirmedAt: mark.confirmedMilliseconds)
                try commit(history, isCurrent: mark.isCurrent)
                status.end = history.log.completeUntil ?? 0
            }
            connection.send(status.bytes)
        case .change, .error: throw FeedDecoder.Unreadable()
        }
        return true
    }

    func pause(hasEnded: Bool) throws {
        guard hasEnded else { return }
        abandonDownload()
        if let history = state.history, history.log.pendingBytes > 0 {
            try commit(history, isCurrent: false)
        }
    }

    /// No stream can continue the snapshot of another.
    private func abandonDownload() {
        if case .downloading(_, let ending) = state { state = State(closedAfter: ending) }
    }

    private func install(_ download: SnapshotDownload, at cursor: FeedCursor, takenAt: Int64?)
        throws
    {
        // The earlier history stays in place until its replacement is verified.
        let last = try? SelfContainedMark.end(in: PosixFiles(reading: folder.current))
        if let problem = try download.finish(at: cursor, takenAt: takenAt, succeeding: last) {
            report("retrying", "the downloaded snapshot is unusable: \(problem)")
            throw FeedDecoder.Unreadable()
        }
        if let aside = try folder.install(after: ending(by: download.witness)) {
            report("setAside", "the earlier backup is now in \(aside)")
        }

        state = .closed
        scanner = HistoryScanner()
        status = BackupStatus()
        try resume()
    }

    /// Why the folder's history has ended, judging by the snapshot that takes its place.
    private func ending(by witness: WitnessNode?) throws(StorageError) -> BackupFolder.Ending {
        let ending = state.ending ?? .gap
        defer { Memory.trim() }
        guard ending == .gap, let witness,
            witness.contradicts(try PosixFiles(reading: folder.current))
        else { return ending }

        report("diverged", "the new snapshot does not continue the earlier backup")
        return .diverged
    }

    /// - Parameter isCurrent: whether the backup has all that the leader had a moment ago.
    private func commit(_ history: OpenHistory, isCurrent: Bool) throws(StorageError) {
        let freshness: BackupFreshness.State = isCurrent ? .inSync : .unknown
        try history.log.commit(remark: freshness.rawValue)

        // A failed upkeep stays in place, so that `recoverFromFullDisk` sees what it was writing.
        if let result = history.upkeep?.result {
            let outcome = try result.get()
            let zxid = history.upkeep.take()?.zxid
            try finishUpkeep(outcome, snapshotAt: zxid, of: history)
        }

        let now = Clock.wallMilliseconds
        let isDue = BackupUpkeep.isSnapshotDue(
            logBytes: history.logBytes, snapshotBytes: snapshotBytes,
            ageMilliseconds: now - history.snapshotMilliseconds, keep: keep,
            diskBytes: Files.space(at: folder.path)?.size ?? .max)
        guard isDue || history.nextUpkeep <= .now, history.upkeep == nil else { return }

        // The snapshot is built from closed logs, while the stream goes on in a new one.
        let last = history.log.lastZxid
        if isDue {
            try history.log.roll()
            history.snapshotMilliseconds = now
            history.logBytes = 0
        }
        history.upkeep = BackupUpkeep(
            of: folder.current, upTo: isDue ? last : nil, keep: keep, scanner)
    }

    // MARK: Old files

    private func finishUpkeep(
        _ outcome: BackupUpkeep.Outcome, snapshotAt zxid: Zxid?, of history: OpenHistory
    ) throws(StorageError) {
        let times = outcome.times
        let limit = Clock.wallMilliseconds - keep.milliseconds
        scanner = outcome.scanner
        history.nextUpkeep = .now + BackupUpkeep.scrubInterval(keep: keep)

        // Every upkeep finds the same damage again, so it is reported only when it has grown.
        if times.damage.count > status.damagedFiles {
            for damage in times.damage { report("damagedFile", "the backup is damaged: \(damage)") }
        }
        status.damagedFiles = Int64(times.damage.count)
        status.start = times.unbrokenSince ?? times.latest?.since ?? 0
        let oldest = times.ranges.first?.lowerBound ?? status.start
        status.isShortened = try history.log.pruneCheckpoints(isTooShort: oldest > limit)

        guard let zxid else { return }
        snapshotBytes = try BackupUpkeep.store(in: folder.current).newest()?.bytes ?? 0
        let verified = times.damage.isEmpty ? "the backup" : "the latest state"
        report(
            "snapshot",
            "verified \(verified), and added a snapshot of \(zxid); it can restore \(times.summary)"
        )

        // The new snapshot proves that this history can be restored, so older ones may go.
        for directory in try folder.removeHistories(endedBefore: limit) {
            report("deleted", "deleted \(directory), which is older than --keep")
        }
        hasRetriedWrite = false
        if try space.displace(snapshotBytes: snapshotBytes, in: folder) { reportDeletion() }
    }

    private var isDiskLow: Bool {
        BackupSpace.isLow(at: folder.path, snapshotBytes: snapshotBytes)
    }

    /// - Returns: false if no deletion can make room.
    private func recoverFromFullDisk() async throws(StorageError) -> Bool {
        let upkeep = state.history?.upkeep
        await upkeep?.waitUntilEnded()
        let ending = state.ending
        let needsSnapshot = upkeep?.zxid != nil || ending != nil
        abandonDownload()
        try folder.removeIncoming()

        // Deleted history is lost for good, so wait for room unless the backup itself has filled the disk.
        let hasOutgrownDisk = isDiskLow && (try? space.hasOwnCapacity(in: folder)) == true
        if !hasOutgrownDisk, await BackupSpace.waitForRoom(at: folder.path) || Task.isCancelled {
            return true
        }
        // The space may have returned before the wait began. A quota does not show, so that is assumed only once.
        if !isDiskLow, !exchange(&hasRetriedWrite, with: true) { return true }

        // A damaged or diverged history may hold the only copy of some data, so it is left whole.
        guard ending != .damaged, ending != .diverged, Files.exists(folder.current) else {
            return false
        }
        let needed = BackupSpace.minimumBytes + (needsSnapshot ? snapshotBytes : 0)
        switch try space.makeRoom(for: needed, isFull: true, in: folder) {
        case .deleted: reportDeletion()
        case .contested:
            report(
                "waiting", "another program is filling the disk, so deleting history would not help"
            )
        case .exhausted: return false
        }
        return true
    }

    private func reportDeletion() {
        report("diskLow", "the disk is filling, so less history is kept than --keep asks")
        state.history?.nextUpkeep = .now
    }

    func report(_ event: String, _ text: String) {
        let (output, time) = (Output(), Timestamp(milliseconds: Clock.wallMilliseconds).text)
        defer { output.flush() }
        guard isJSON else { return output.line("\(time)  \(text)") }
        output.json(["time": time, "event": event, "message": text])
    }
}

/// A history that the stream continues.
private final class OpenHistory {
    var log: BackupLog<PosixFiles>
    /// When the newest snapshot was written, in milliseconds since 1970.
    var snapshotMilliseconds: Int64
    /// The size of the log after that snapshot.
    var logBytes: Int
    /// Nil unless one runs, or its result has yet to be taken.
    var upkeep: BackupUpkeep?
    var nextUpkeep = ContinuousClock.now

    init(_ log: consuming BackupLog<PosixFiles>, snapshotMilliseconds: Int64, logBytes: Int) {
        self.log = log
        self.snapshotMilliseconds = snapshotMilliseconds
        self.logBytes = logBytes
    }
}

/// A snapshot that is arriving in pieces.
private final class SnapshotDownload {
    private static let temporaryName = "download"

    private var files: PosixFiles
    private var byteCount = 0
    /// Nil until the download is finished, and if no earlier history can have any of its nodes.
    private(set) var witness: WitnessNode?

    init(into files: consuming PosixFiles) { self.files = files }

    func append(_ piece: ByteBuffer) throws(StorageError) {
        if byteCount == 0 { try files.create(Self.temporaryName) }
        try files.write(piece.readableBytesSpan, to: Self.temporaryName, at: byteCount)
        byteCount += piece.readableBytes
    }

    /// Verifies the snapshot, and makes its directory a continuous backup.
    ///
    /// - Parameter last: the end of the earlier history, if there is one.
    /// - Returns: what is wrong with the snapshot; nil if it is intact.
    func finish(at cursor: FeedCursor, takenAt: Int64?, succeeding last: Zxid?) throws(StorageError)
        -> String?
    {
        let name = "snapshot.\(cursor.zxid.hexadecimal)"
        try files.sync(Self.temporaryName)
        try files.rename(Self.temporaryName, to: name)
        defer { Memory.trim() }
        do throws(StorageError) {
            var recovery = Recovery(.tools)
            let tree = try recovery.loadSnapshot(named: name, in: files)
            if case .differs = recovery.digestVerdict(of: tree) { return "its digest differs" }
            if let last { witness = WitnessNode(of: tree.snapshot, createdBy: last) }
        } catch {
            if error.isDamage { return error.finding }
            throw error
        }
        try BackupLog.begin(
            at: cursor, takenAt: takenAt, remark: BackupFreshness.State.unknown.rawValue, in: &files
        )
        return nil
    }
}
