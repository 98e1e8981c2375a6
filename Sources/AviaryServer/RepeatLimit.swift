import Logging

/// Bounds how often the log has the same message, whatever its metadata.
struct RepeatLimit {
    struct Message: Hashable {
        let level: Logger.Level
        let text: String
    }

    static let perMinute = 30
    private static let maximumMessages = 1024
    private var counts: [Message: Int] = [:]
    private var minuteBegan = Int64.min / 2

    /// Begins a new minute if the last is over.
    ///
    /// - Returns: how often each message was suppressed in that one.
    mutating func advance(toMilliseconds time: Int64) -> [Message: Int] {
        guard time - minuteBegan >= 60_000 else { return [:] }
        minuteBegan = time
        return exchange(&counts, with: [:]).mapValues { $0 - Self.perMinute }.filter {
            $0.value > 0
        }
    }

    mutating func admits(_ message: Message) -> Bool {
        let count = counts[message, default: 0] + 1
        if count > 1 || counts.count < Self.maximumMessages { counts[message] = count }
        return count <= Self.perMinute
    }
}
