import AviaryText
import AviaryWire
import Zab

/// Checks of disks and stored data.
extension DoctorCheck {
    static let disks = [
        stalledWrites, snapshots, diskSpace, slowDisk, filling, tooLarge, behind, treesDiffer,
        zxids, backup,
    ]

    private static let stalledWrites = DoctorCheck("stalled-writes") { facts in
        let found = facts.members.compactMap {
            member -> (Finding.Severity, problem: String, advice: String)? in
            guard let problem = member.now.diskProblem else { return nil }
            let risk =
                member.now.isLogWritable
                ? " It will fail at the next snapshot, new log or election." : ""
            return (
                .serious, "\(member.name) \(problem).\(risk)",
                "Free disk space, correct the permissions, or repair the disk; the server's log has the path. "
                    + "Restart no member until then."
            )
        }
        if !found.isEmpty { return .all(found) }
        if facts.doSessionsTimeOut, facts.hasQuorum {
            return .all([
                (
                    .serious,
                    "Servers answer, but opening a session times out: writes are stalled.",
                    "Check the disks of the leader and its followers."
                )
            ])
        }
        let hasAviary = facts.serving.contains { $0.now.version?.isAviary == true }
        return !facts.hasQuorum || hasAviary && !facts.hasAnswer(to: "mntr")
            ? .lacking("mntr") : .nothing
    }

    private static let snapshots = ofValues("snapshots", requires: ["snapshot_failed"]) {
        member, _ in
        guard member.now.value("snapshot_failed") == 1 else { return nil }
        return (
            .soon,
            "\(member.name) could not write its last snapshot, so its logs pile up and its next start takes longer.",
            "Its log has the error. Make room for a whole snapshot in dataDir, or repair the disk, and delete no log. "
                + "The server tries again by itself."
        )
    }

    private static let leastFreeShare = 0.1

    /// Skips Apache's servers, which do not report free space.
    private static let diskSpace = ofValues("disk-space") { member, _ in
        guard let (free, size) = member.now.disk, Double(free) < leastFreeShare * Double(size)
        else { return nil }
        return (
            free == 0 ? .serious : .soon,
            "The disk of \(member.name) has \(free >> 20) of \(size >> 20) MiB free.",
            "Free space, or use a larger disk that nothing else writes to. Old logs pile up if autopurge.purgeInterval is 0."
        )
    }

    private static let slowMean = 20.0
    private static let slowMaximum = 1000.0
    private static let slowSession: Int64 = 100

    private static let slowDisk = DoctorCheck("slow-disk") { facts in
        let advice =
            "Give the log a disk of its own (dataLogDir), not shared and not over a network."
        let known = facts.serving.filter { $0.now.mean("fsynctime") != nil }
        if known.isEmpty {
            guard let time = facts.sessionMilliseconds else { return .lacking("mntr") }
            return time <= slowSession
                ? .nothing
                : .all([
                    (.soon, "A session takes \(time) ms to open: two writes on most disks.", advice)
                ])
        }
        return .all(
            known.compactMap { member in
                let mean = recentMean("fsynctime", of: member) ?? 0
                if mean > slowMean {
                    // The mean may be that since startup, which one stall long ago raises.
                    return ofHistory(
                        .soon, isPresent: mayHaveSynced(member, slowerThan: slowMean),
                        problem:
                            "fsync takes \(mean.whole) ms on average on \(member.name): every write waits for that.",
                        advice: advice)
                }
                guard let worst = member.now.maximum("fsynctime"), worst > slowMaximum else {
                    return nil
                }
                return ofHistory(
                    .note, isPresent: hasJustStalled(member),
                    problem: "The slowest fsync on \(member.name) took \(worst.whole) ms.",
                    advice: advice)
            })
    }

    /// Whether an fsync between the samples was very slow, or still is.
    private static func hasJustStalled(_ member: MemberFacts) -> Bool {
        member.mayHaveRisen { $0.maximum("fsynctime") }
            || member.growth("fsync_threshold_exceed_count") ?? 0 > 0
            || mayHaveSynced(member, slowerThan: slowMaximum)
    }

    /// False only if the fsyncs between the samples were faster on average, or nothing was written.
    private static func mayHaveSynced(_ member: MemberFacts, slowerThan milliseconds: Double)
        -> Bool
    {
        guard let (count, sum) = member.events("fsynctime") else { return true }
        return count == 0 ? member.now.zxid != member.before.zxid : sum > milliseconds * count
    }

    /// The minimum number of fsyncs for a mean. With fewer, a single slow fsync would skew the
    /// mean.
    private static let fewestSyncs = 20.0

    /// The mean between the two samples, otherwise since startup. A few recent events are enough if they
    /// are fast, or far too slow: such a disk cannot complete many.
    private static func recentMean(_ key: String, of member: MemberFacts) -> Double? {
        if let (count, sum) = member.events(key), count > 1,
            count >= fewestSyncs || sum <= slowMean * count || sum > slowMean * fewestSyncs
        {
            return sum / count
        }
        return member.now.count(key) ?? 0 >= fewestSyncs ? member.now.mean(key) : nil
    }

    private static let largestShare = 20.0
    private static let leastBytes = 10e9

    private static let filling = DoctorCheck("old-files") { facts in
        let known = facts.serving.filter { $0.now.logBytes != nil && $0.now.values != nil }
        if known.isEmpty { return .lacking("dirs", "mntr") }
        return .all(
            known.compactMap { member in
                // Use the larger of the two sizes, since snapshots and logs may be on separate
                // disks.
                let bytes = Double(max(member.now.logBytes ?? 0, member.now.dataBytes ?? 0))
                let tree = member.now.value("approximate_data_size") ?? 0
                guard bytes > leastBytes, bytes > largestShare * tree else { return nil }
                return (
                    .soon,
                    "\(member.name) keeps \((bytes / 1e9).whole) GB of files for a tree of "
                        + "\((tree / 1e6).whole) MB: old ones are not deleted.",
                    "Set autopurge.purgeInterval=1, and restart."
                )
            })
    }

    private static let tooLarge = DoctorCheck("slow-start") { facts in
        let known = facts.serving.filter {
            $0.now.maximum("snapshottime") != nil && $0.now.settings != nil
        }
        if known.isEmpty { return .lacking("mntr", "conf") }
        return .all(
            known.compactMap { member in
                guard let limit = member.now.setting("initLimit"),
                    let tick = member.now.setting("tickTime")
                else { return nil }
                let allowed = Double(limit * tick)
                let loading = member.now.maximum("dbinittime") ?? 0
                let needed = (member.now.maximum("snapshottime") ?? 0) + loading
                guard needed > allowed / 2 else { return nil }

                let isPresent =
                    member.mayHaveRisen { $0.maximum("snapshottime") }
                    || member.events("snapshottime").map {
                        $0.count > 0 && $0.sum / $0.count + loading > allowed / 2
                    } == true
                return ofHistory(
                    .soon, isPresent: isPresent,
                    problem:
                        "\(member.name) needs about \((needed / 1000).whole) s to load the tree; initLimit "
                        + "allows \((allowed / 1000).whole) s.",
                    advice: "Raise initLimit on all members now, before one restarts."
                )
            })
    }

    private static let maximumLag: Int64 = 1000

    private static let behind = DoctorCheck("behind", comparesMembers: true) { facts in
        // By the second sample, the other members should have reached the leader's zxid from the
        // first sample.
        guard let leader = facts.leader?.before.zxid else { return withoutLeader(facts) }
        return .all(
            facts.serving.compactMap { member in
                guard let own = member.now.zxid, own.epoch == leader.epoch else { return nil }
                let lag = leader.rawValue - own.rawValue
                guard lag > maximumLag else { return nil }
                return (
                    .soon, "\(member.name) is \(lag) transactions behind.",
                    "Check its disk and link. Its clients read stale data unless they sync."
                )
            })
    }

    private static let treesDiffer = DoctorCheck("trees-differ") { facts in
        let known = facts.serving.filter { $0.now.digests?.isEmpty == false }
        if known.isEmpty && facts.serving.allSatisfy({ $0.now.values == nil }) {
            return .lacking("hash")
        }
        // The leader's tree is the reference, because learners copy it.
        let reference = known.first { $0.now.mode == .leader } ?? known.first
        return .all(
            facts.serving.compactMap { member in
                let advice =
                    "If several members differ, set no data aside: the leader's tree may be the wrong one. "
                    + "Otherwise, while all other members serve, stop it, set its data aside, and start it empty."
                if let reference,
                    let zxid = difference(member.now.digests ?? [:], reference.now.digests ?? [:])
                {
                    return (
                        .serious,
                        "\(member.name)'s tree differs from \(reference.name)'s since transaction 0x\(zxid) at "
                            + "the latest.", advice
                    )
                }
                // Apache's servers count spurious mismatches during startup, so only an increase
                // matters.
                guard member.growth("digest_mismatches_count") ?? 0 > 0 else { return nil }
                return (
                    .serious, "\(member.name) finds that its tree differs from its leader's.",
                    advice
                )
            })
    }

    /// The zxid from which the digests differ continuously, up to the last zxid that both servers
    /// report. Earlier, temporary differences are ignored: they are caused by a tree that was still
    /// being loaded.
    private static func difference(_ own: [String: String], _ other: [String: String]) -> String? {
        let common = own.keys.filter { other[$0] != nil }
            .sorted { ($0.count, $0) < ($1.count, $1) }
        return common.reversed().prefix { own[$0] != other[$0] }.last
    }

    private static let fewestDays = 7.0

    private static let zxids = DoctorCheck("zxids") { facts in
        guard let leader = facts.leader, let now = leader.now.zxid, let before = leader.before.zxid,
            now.epoch == before.epoch, facts.seconds > 0
        else { return withoutLeader(facts) }
        let rate = Double(now.rawValue - before.rawValue) / facts.seconds
        let left = Double(UInt32.max - now.counter)
        // While more than half of the epoch's zxids remain, a burst of writes does not justify a
        // warning.
        guard rate > 0, left / rate < fewestDays * 86_400, now.counter > UInt32.max / 2 else {
            return .nothing
        }
        let days = left / rate / 86_400
        return .all([
            (
                .soon,
                "In about \(days < 1 ? "\((days * 24).whole) hours" : "\(days.whole) days") the epoch's "
                    + "zxids run out, which forces an election.",
                "Restart the leader at a quiet hour; that begins a new epoch."
            )
        ])
    }

    /// The result of a check that needs the leader's data, when that data is missing. A standalone
    /// server needs no such check.
    private static func withoutLeader(_ facts: EnsembleFacts) -> Result {
        facts.leader != nil || facts.serving.contains { $0.now.mode == .standalone }
            ? .nothing : .missing("add the leader to --server")
    }
}
