import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryWire
import Dispatch
import Synchronization

/// What the streams of one server share. Nothing runs while there is no stream.
final class ChangeFeed: Sendable {
    /// The kinds of slot, each with its own limit, so that readers cannot keep a backup out.
    enum Slot: Sendable {
        case changes
        case backup
        /// A reader that is being sent the nodes, which keeps an old version of the tree in memory.
        case listing
        /// The same for a backup, continuous or not.
        case snapshot

        var limit: Int {
            switch self {
            case .changes: 16
            case .backup: 4
            case .listing, .snapshot: 2
            }
        }
    }

    /// Streams take turns here. Learners read the log on another thread, so they never wait for a stream.
    let queue = DispatchQueue(label: "aviary.feed")
    private let counts = Mutex<[Slot: Int]>([:])
    /// A continuous backup has confirmed that it has every transaction up to this time; nil if none has.
    private let backedUpTo = Mutex<Now?>(nil)
    /// The last report of a backup.
    private let backup = Mutex(BackupStatus())
    private let positions = Mutex<[ObjectIdentifier: Zxid]>([:])
    /// A larger difference between the two clocks means that the wall clock was set back.
    private static let clockToleranceMilliseconds: Int64 = 1000

    /// - Returns: false if the limit is reached.
    func take(_ slot: Slot) -> Bool {
        counts.withLock { counts in
            guard counts[slot, default: 0] < slot.limit else { return false }
            counts[slot, default: 0] += 1
            return true
        }
    }

    func release(_ slot: Slot) { counts.withLock { $0[slot, default: 0] -= 1 } }

    /// The zxid after which a connected stream still needs the log.
    var neededLog: Zxid? { positions.withLock { $0.values.min() } }

    func keepLog(after zxid: Zxid?, for stream: ChangeStream) {
        positions.withLock { $0[ObjectIdentifier(stream)] = zxid }
    }

    var backupStatus: BackupStatus {
        var status = backup.withLock { $0 }
        status.end = backupMilliseconds
        return status
    }

    func note(_ status: BackupStatus) {
        backup.withLock { $0 = status }
        let now = Clock.now
        let time = min(status.end, now.wallMilliseconds)
        guard time > backupMilliseconds else { return }
        let age = now.wallMilliseconds - time
        backedUpTo.withLock {
            $0 = Now(monotonicMilliseconds: now.monotonicMilliseconds - age, wallMilliseconds: time)
        }
    }

    private var backupMilliseconds: Int64 {
        guard let time = backedUpTo.withLock({ $0 }) else { return 0 }
        let now = Clock.now
        let aged = now.wallMilliseconds - (now.monotonicMilliseconds - time.monotonicMilliseconds)
        return time.wallMilliseconds - aged > Self.clockToleranceMilliseconds
            ? aged : time.wallMilliseconds
    }

    var families: [PrometheusText.Family] {
        let streams = counts.withLock { $0[.changes, default: 0] }
        return [
            PrometheusText.Family(
                "aviary_change_streams", .gauge,
                "The open streams of the change feed; the limit is \(Slot.changes.limit).",
                [([], Double(streams))]),
            PrometheusText.Family(
                "aviary_backup_timestamp_seconds", .gauge,
                "A continuous backup from this server has synced all writes up to this time; 0 if there was none.",
                [([], Double(backupMilliseconds) / 1000)]),
        ]
    }
}
