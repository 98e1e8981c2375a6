import AviaryCommandLine
import AviaryStorage
import AviarySystem
import AviaryText

/// The times that each history of a backup can restore, as `data verify` prints them.
struct BackupRanges {
    /// Oldest first.
    private var histories: [(source: SourceHistory, times: RestorableTimes)] = []

    /// Reads all files. Returns nil for a server's directory.
    init?(_ directories: ServerDirectories, _ progress: Progress) throws(StorageError) {
        guard try SelfContainedMark.exists(in: PosixFiles(reading: directories.snapshots())) else {
            return nil
        }
        for source in try SourceHistory.all(in: directories).reversed()
        where source.replacement == nil {
            var scanner = HistoryScanner()
            histories.append(
                (
                    source,
                    try scanner.scan(
                        snapshots: source.snapshots(progress), logs: source.logs(progress))
                ))
        }
    }

    /// A history that was set aside for its damage has been dealt with.
    var hasNewDamage: Bool {
        histories.contains { !$0.times.damage.isEmpty && $0.source.kind != .setAside(.damaged) }
    }

    private static func damage(_ source: SourceHistory, _ times: RestorableTimes) -> [String] {
        times.damage.map { ($0.file == nil ? "in \(source.name), " : "") + $0.description }
    }

    func print(to output: Output) {
        for (source, times) in histories {
            let ranges = times.ranges
            for range in ranges {
                var suffix = source.kind == .current ? "" : ", in \(source.name)"
                if source.kind == .current, range == ranges.last, times.latest != nil {
                    suffix =
                        " (\(max(0, Clock.wallMilliseconds - range.upperBound) / 1000) s ago)"
                        + (times.isConfirmed ? "" : "; whether more writes followed is unknown")
                }
                output.line("  restorable \(RestorableTimes.text(of: range))\(suffix)")
            }
            if ranges.isEmpty, source.kind == .current, times.latest != nil {
                output.line("  restorable to the last zxid only; the times are unknown")
            }
            for damage in Self.damage(source, times) {
                output.line(output.bad("  damaged    \(damage)"))
            }
        }
    }

    var json: JSONObject {
        let restorable: [JSONObject] = histories.flatMap { source, times in
            times.ranges.map { range -> JSONObject in
                [
                    "directory": source.name,
                    "from": Timestamp(milliseconds: range.lowerBound).text,
                    "to": Timestamp(milliseconds: range.upperBound).text,
                ]
            }
        }
        let damage: [String] = histories.flatMap { Self.damage($0.source, $0.times) }
        return ["restorable": restorable, "damage": damage]
    }
}
