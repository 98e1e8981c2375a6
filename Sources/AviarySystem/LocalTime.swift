import AviaryStorage
package import AviaryText
import Glibc

/// Formats local times as ZooKeeper's own programs print them.
package enum LocalTime {
    /// Formats like Java's `Date.toString`: `Sat Nov 21 02:00:38 UTC 2026`.
    package static func java(milliseconds: Int64) -> String {
        text(milliseconds, "%a %b %d %H:%M:%S %Z %Y")
    }

    /// Formats like C's `ctime`: `Sat Nov 21 02:00:38 2026`.
    package static func c(milliseconds: Int64) -> String {
        text(milliseconds, "%a %b %e %H:%M:%S %Y")
    }

    /// Formats as `2026-11-21 02:00:38`.
    package static func short(milliseconds: Int64) -> String {
        text(milliseconds, "%Y-%m-%d %H:%M:%S")
    }

    /// Formats as in ZooKeeper's log: `2026-12-17T19:24:20,185`.
    package static func logback(milliseconds: Int64) -> String {
        text(milliseconds, "%Y-%m-%dT%H:%M:%S,") + (milliseconds % 1000).digits(3)
    }

    fileprivate static func text(_ milliseconds: Int64, _ format: String, inUTC: Bool = false)
        -> String
    {
        guard var parts = unsafe parts(milliseconds, inUTC: inUTC) else {
            return "\(milliseconds) ms"
        }
        var storage = [CChar](repeating: 0, count: 96)
        let count = unsafe strftime(&storage, storage.count, format, &parts)
        return String(decoding: storage[..<count].map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    private static func parts(_ milliseconds: Int64, inUTC: Bool = false) -> tm? {
        // Round down explicitly: before 1970, integer division would round up.
        var seconds = time_t((Double(milliseconds) / 1000).rounded(.down))
        var parts = unsafe tm()
        guard unsafe (inUTC ? gmtime_r(&seconds, &parts) : localtime_r(&seconds, &parts)) != nil
        else { return nil }
        return unsafe parts
    }

    /// The local zone's UTC offset in milliseconds at the given wall-clock time.
    ///
    /// - Parameter name: the zone abbreviation that must apply then, such as CET or CEST; nil for
    ///   any.
    package static func offset(whenShowing time: Timestamp, in name: String? = nil) -> Int64? {
        let day: Int64 = 86_400_000
        // Try the offsets of the day before and the day after, in case of a daylight saving
        // transition.
        for near in [time.milliseconds - day, time.milliseconds + day] {
            guard let offset = offset(at: near) else { continue }
            let moment = time.milliseconds - offset
            let isSame = self.offset(at: moment) == offset
            if isSame, name == nil || name == text(moment, "%Z") { return offset }
        }
        return nil
    }

    private static func offset(at milliseconds: Int64) -> Int64? {
        guard let parts = unsafe parts(milliseconds) else { return nil }
        return Int64(unsafe parts.tm_gmtoff) * 1000
    }
}

extension Timestamp {
    /// The time in the format of Java's `Date.toString`: `Sat Nov 21 01:44:06 UTC 2026`.
    package var javaText: String {
        LocalTime.text(milliseconds, "%a %b %d %H:%M:%S UTC %Y", inUTC: true)
    }

    /// The time in the format of HTTP headers: `Sat, 21 Nov 2026 01:44:06 GMT`.
    package var httpText: String {
        LocalTime.text(milliseconds, "%a, %d %b %Y %H:%M:%S GMT", inUTC: true)
    }
}
