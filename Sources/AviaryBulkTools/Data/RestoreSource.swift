import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire

/// The history that has the point to restore, and the transaction at that point.
struct RestoreSource {
    private typealias Candidate = (history: SourceHistory, zxids: [Zxid], times: RestorableTimes)

    /// The backup, `zoo.cfg` or `dataDir`, as the command line names it.
    let argument: String
    let directories: ServerDirectories
    let progress: Progress
    private let point: Restoration.Target
    /// Newest first.
    private let histories: [SourceHistory]
    private(set) var history: SourceHistory
    private(set) var target: Restoration.Target
    /// False if the tree may differ from that at the requested time.
    private(set) var isExact = true
    private var warnings: [String] = []

    /// Writes its warnings to standard error.
    ///
    /// - Throws: `missing` if no history has the time, or two disagree about it or about the zxid; also
    ///   if the source has no data, or if its latest state is the target, and is ambiguous.
    init(_ argument: String, at options: RestorePoint, _ progress: Progress) throws(StorageError) {
        self.argument = argument
        self.progress = progress
        point = options.target
        directories = try ServerDirectories(source: argument, logDir: options.logDir)
        try directories.requireLog()
        histories = try SourceHistory.all(in: directories)
        (history, target) = (histories[0], point)
        switch point {
        case .end: break
        case .zxid(let zxid): try choose(zxid)
        case .time(let time): try choose(Timestamp(milliseconds: time))
        }
        if target == .end { try directories.requireOneHistory() }
        try StartupDryRun.requireData(history.snapshots(progress), history.logs(progress))

        progress.finish()
        if history.kind != .current { writeToStandardError("aviary: using \(history.name)\n") }
        if history.replacement != nil {
            warnings.append(
                "a leader has replaced these files; their last transactions may not have been committed"
            )
        }
        for warning in warnings { writeToStandardError("aviary: warning: \(warning)\n") }
    }

    /// The newest history, which is the chosen one unless that is an earlier point's.
    var current: SourceHistory { histories[0] }

    /// The chosen history, and the earlier ones of the same ensemble, newest first.
    var historyAndPredecessors: [SourceHistory] {
        let earlier = histories.drop { $0.name != history.name }.dropFirst()
        return [history] + earlier.prefix { $0.kind != .setAside(.diverged) }
    }

    /// The directory to name so that a zxid is looked up in this history alone; nil if no other
    /// history can have used the same zxids.
    func unambiguousDirectory(of history: SourceHistory) -> String? {
        histories.contains { $0.kind == .setAside(.diverged) } ? history.snapshotDirectory : nil
    }

    /// Builds the tree at the target, and warns if it may be stale. If the subtree is missing there, or partly deleted, the
    /// error or a warning gives the command for the point before its deletion.
    func prepare(_ restoration: inout Restoration, subtree: Subtree?) throws(StorageError)
        -> DataTree
    {
        let files = try history.snapshots(progress)
        let logs = try history.logs(progress)
        let advice = subtree.map { UndoAdvice(subtree: $0, source: self) }
        let tree: DataTree
        do throws(StorageError) {
            tree = try read(with: &restoration, files, logs)
        } catch {
            guard let advice, let zxid = restoration.pointWithoutSubtree else { throw error }
            throw StorageError(.missing, "\(error.message); \(advice.forMissingSubtree(at: zxid))")
        }

        // Reading all logs is expensive, and the tree shows when the point cannot be inside a run.
        let last = tree.lastProcessedZxid
        if point != .end, restoration.subtreeEndsWithDelete { advice?.warnIfInsideRun(last) }
        progress.finish()

        if last >= (try? SelfContainedMark.end(in: files)) ?? last {
            try BackupFreshness(last: last, snapshots: files, logs: logs)?.warn()
        } else {
            BackupFreshness.warnOfDivergence(beside: files.directory)
        }
        return tree
    }

    /// The latest state must pass the checks of `data verify`, so that lost writes are not taken for the end of the data.
    private func read(
        with restoration: inout Restoration, _ files: borrowing ServerFiles,
        _ logs: borrowing ServerFiles
    ) throws(StorageError) -> DataTree {
        guard target == .end else { return try restoration.prepare(snapshots: files, logs: logs) }

        // Without its zoo.cfg, a standalone server's data is also checked against any lineage that it has.
        let isMember = directories.configuration?.ensemble != nil
        var start = StartupDryRun(isMember ? directories.configuration : nil)
        do throws(StorageError) {
            let tree = try start.runBesideServer(files, logs)
            try directories.requireNewestLog()
            return try restoration.prepare(latest: tree, readBy: start.recovery, snapshots: files)
        } catch {
            guard error.isDamage, restoration.pointWithoutSubtree == nil else { throw error }
            throw StorageError(
                error.code, "\(error.message). An earlier state can be named with --to-zxid")
        }
    }

    private mutating func choose(_ zxid: Zxid) throws(StorageError) {
        // Each diverged history ends the data of another ensemble, which may have used the same zxids.
        var candidates: [SourceHistory] = []
        var isEnsembleFound = false
        for candidate in histories {
            if candidate.kind == .setAside(.diverged) { isEnsembleFound = false }
            guard !isEnsembleFound,
                let oldest = try SnapshotFile.all(in: candidate.snapshots(progress)).first,
                oldest.zxid <= zxid
            else { continue }
            candidates.append(candidate)
            isEnsembleFound = true
        }
        var matches: [SourceHistory] = []
        for candidate in candidates where candidates.count > 1 {
            if try candidate.contains(zxid, progress) { matches.append(candidate) }
        }
        if matches.count > 1 {
            throw StorageError(
                .missing,
                "\(matches.map(\.name).joined(separator: " and ")) each contain \(zxid), since the ensemble was "
                    + "restored or lost its data; name the one that you mean as the backup")
        }
        history = matches.first ?? candidates.first ?? history
    }

    private mutating func choose(_ time: Timestamp) throws(StorageError) {
        var candidates: [Candidate] = []
        for history in histories {
            // Of a server's histories the newest counts, since it is the leader's.
            if history.replacement != nil,
                candidates.contains(where: {
                    !$0.zxids.isEmpty || $0.times.ends(before: time.milliseconds)
                })
            {
                continue
            }
            let (zxids, times) = try RestorableTimes.locate(
                time.milliseconds, snapshots: history.snapshots(progress),
                logs: history.logs(progress))
            candidates.append((history, zxids, times))
        }
        let matches = candidates.filter { !$0.zxids.isEmpty }
        guard let match = matches.first else {
            return try chooseEnd(before: time, candidates)
        }
        if matches.dropFirst().contains(where: {
            $0.zxids != match.zxids || $0.history.kind == .setAside(.diverged)
        }) {
            let names = matches.map { "\($0.history.name) (at \($0.zxids[0]))" }.joined(
                separator: " and ")
            throw StorageError(
                .missing,
                "\(names) each cover \(time.text); name the one that you mean as the backup")
        }
        (history, target, isExact) = (match.history, .zxid(match.zxids[0]), match.zxids.count == 1)
        for other in match.zxids.dropFirst() {
            warnings.append(
                "the clock was set back, and showed \(time.text) again; for that later state, use --to-zxid \(other)"
            )
        }
    }

    /// For a time outside all ranges.
    private mutating func chooseEnd(before time: Timestamp, _ candidates: [Candidate])
        throws(StorageError)
    {
        let times = candidates[0].times
        guard let (last, since) = times.latest, let since, times.ends(before: time.milliseconds)
        else {
            let lines = candidates.flatMap {
                ["\($0.history.name) can restore \($0.times.summary)"]
                    + $0.times.damage.map(\.description)
            }
            throw StorageError(
                .missing,
                "the state at \(time.text) is unknown; choose another time, a zxid or another source\n  "
                    + lines.joined(separator: "\n  "))
        }
        let files = try history.snapshots(progress)
        let isBackup = try SelfContainedMark.exists(in: files)
        // Only a standalone server's files are known to be all that there is.
        let mayLag = try DirectoryKind(of: files).isMember && time.milliseconds > since
        let reason: String? =
            if isBackup {
                "\(times.isConfirmed ? "is" : "may be") after the backup was taken"
            } else if time.milliseconds > Clock.wallMilliseconds {
                "is in the future"
            } else {
                mayLag
                    ? "is after this member's log ends, so writes are missing if it was stopped or behind"
                    : nil
            }
        (target, isExact) = (.end, reason == nil)
        guard let reason else { return }
        warnings.append(
            "\(time.text) \(reason); the restored state ends with the last transaction, \(last) of "
                + Timestamp(milliseconds: since).text
                + (isBackup ? ". The backup can restore \(times.summary)" : ""))
    }
}
