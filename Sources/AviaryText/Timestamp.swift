import FoundationEssentials

/// A moment in milliseconds since 1970, UTC.
package struct Timestamp: Hashable, Sendable {
    package var milliseconds: Int64

    package init(milliseconds: Int64) {
        self.milliseconds = milliseconds
    }

    private static let style = Date.ISO8601FormatStyle(includingFractionalSeconds: true)

    /// The time in ISO 8601, as in `2026-11-21T04:46:12.345Z`.
    package var text: String {
        // The style truncates, and the nearest `Double` may lie just below the millisecond.
        Self.style.format(Date(timeIntervalSince1970: (Double(milliseconds) + 0.5) / 1000))
    }

    /// The time zone given in a parsed text.
    package enum Zone: Hashable, Sendable {
        /// No zone was given.
        case unsaid
        /// An offset from UTC in milliseconds.
        case ahead(Int64)
        /// An ambiguous abbreviation such as CET.
        case named(String)
    }

    /// Numbers below this are read as seconds since 1970 (up to the year 5138), and larger ones as
    /// milliseconds (from 1973), microseconds or nanoseconds.
    private static let leastMilliseconds: Int64 = 100_000_000_000

    /// Accepts the formats of `parse`. The default zone is UTC; other named zones are rejected.
    package init?(_ text: String) {
        guard let (time, zone) = Self.parse(text) else { return nil }
        switch zone {
        case .unsaid: self = time
        case .ahead(let offset): self.init(milliseconds: time.milliseconds - offset)
        case .named: return nil
        }
    }

    /// Reads seconds or milliseconds since 1970; an ISO 8601 date with an optional time, as in
    /// `2026-11-21`, `2026-11-21T04:46`, `2026-11-21T05:46:12.345+01:00`; a line of ZooKeeper's
    /// log, as in `2026-11-21 04:46:12,345`; and what `date -R`, `date` and zkCli.sh print, as in
    /// `Sat, 21 Nov 2026 05:46:12 +0100` and `Sat Nov 21 04:46:12 UTC 2026`, also with AM or PM;
    /// systemd's `Sat 2026-11-21 04:46:12 UTC`; and `20261121T044612Z` or `20261121044612`.
    ///
    /// - Returns: the time as if it were UTC, and its zone; nil also for a time before 1970.
    package static func parse(_ text: String) -> (Timestamp, Zone)? {
        let expanded = withSeparators(text)
        if expanded == nil, var number = Int64(text.first == "@" ? text.dropFirst() : text[...]) {
            guard number >= 0 else { return nil }
            if number < leastMilliseconds { number *= 1000 }
            while number >= leastMilliseconds * 1000 { number /= 1000 }
            return (Timestamp(milliseconds: number), .ahead(0))
        }

        let pattern =
            /(?<date>[0-9]{4}-[0-9]{2}-[0-9]{2})(?:[Tt ](?<time>[0-9:.,]+(?: [AaPp][Mm](?![A-Za-z]))?) ?(?<zone>.*))?/
        guard let match = (expanded ?? rearranged(text) ?? text).wholeMatch(of: pattern),
            let midnight = midnight(of: match.date), let time = timeOfDay(match.time ?? "00:00"),
            let zone = Zone(match.zone ?? "")
        else { return nil }
        if case .ahead(let offset) = zone, midnight + time < offset { return nil }
        return (Timestamp(milliseconds: midnight + time), zone)
    }

    /// Nil for a date before 1970, and for one such as 30 February, which the style reads as a day in
    /// March.
    private static func midnight(of date: Substring) -> Int64? {
        let text = "\(date)T00:00:00.000Z"
        guard let moment = try? style.parse(text), style.format(moment) == text,
            moment.timeIntervalSince1970 >= 0
        else { return nil }
        return Int64(moment.timeIntervalSince1970) * 1000
    }

    /// Milliseconds since midnight, for a text such as `04:46`, `04:46:12,345` or `04:46:12 PM`.
    private static func timeOfDay(_ text: Substring) -> Int64? {
        let pattern =
            /(?<hour>\d\d):(?<minute>[0-5]\d)(?::(?<second>[0-5]\d|60)(?:[.,](?<fraction>\d+))?)?(?: (?<half>.M))?/
        guard let match = text.uppercased().wholeMatch(of: pattern), var hour = Int64(match.hour),
            hour < 24,
            let minute = Int64(match.minute), let second = Int64(match.second ?? "0"),
            let millisecond = Int64("\(match.fraction ?? "")000".prefix(3))
        else { return nil }

        if let half = match.half {
            guard (1...12).contains(hour) else { return nil }
            hour = hour % 12 + (half == "PM" ? 12 : 0)
        }
        return ((hour * 60 + minute) * 60 + second) * 1000 + millisecond
    }

    private static let weekdays = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"]
    private static let months = [
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
    ]

    /// Rewrites ISO 8601's basic format for a year from 2000 to 2099; nil for any other text. As a count since
    /// 1970, such digits would mean the 1970s or the 2600s.
    private static func withSeparators(_ text: String) -> String? {
        var characters = Array(text)
        if characters.count > 12, characters[8] == "T" { characters.remove(at: 8) }
        let count = characters.prefix(while: \.isNumber).count
        guard [8, 12, 14, 17].contains(count), text.hasPrefix("20") else { return nil }
        for (index, separator) in zip([14, 12, 10, 8, 6, 4], ".::T--") where index < count {
            characters.insert(separator, at: index)
        }
        return String(characters)
    }

    /// Rewrites a date that has a weekday or a month name in ISO 8601 order; nil if it has neither.
    private static func rearranged(_ text: String) -> String? {
        var words = text.split { $0 == " " || $0 == "," }[...]

        if let first = words.first, weekdays.contains(String(first)) {
            words.removeFirst()
            if words.first?.contains("-") == true { return words.joined(separator: " ") }
        }
        guard words.count >= 4,
            let place = words.firstIndex(where: { months.contains(String($0)) }),
            let month = months.firstIndex(of: String(words[place]))
        else { return nil }
        words.remove(at: place)
        guard let day = words.popFirst().flatMap({ Int64($0) }) else { return nil }
        // The year comes either before the time or last.
        let isFirst = words.first?.contains(":") == false
        guard let year = isFirst ? words.popFirst() : words.popLast() else { return nil }
        let date = "\(year)-\((month + 1).digits(2))-\(day.digits(2))"
        return "\(date) \(words.joined(separator: " "))"
    }
}

extension Timestamp.Zone {
    fileprivate init?(_ text: Substring) {
        if let match = text.wholeMatch(of: /(?<sign>[+-])(?<hours>\d\d):?(?<minutes>[0-5]\d)?/) {
            guard let hours = Int64(match.hours), hours < 24,
                let minutes = Int64(match.minutes ?? "0")
            else { return nil }
            self = .ahead((hours * 60 + minutes) * (match.sign == "+" ? 60_000 : -60_000))
        } else if ["Z", "UTC", "GMT", "UT"].contains(text.uppercased()) {
            self = .ahead(0)
        } else if text.allSatisfy({ $0.isASCII && $0.isLetter }) {
            self = text.isEmpty ? .unsaid : .named(String(text))
        } else {
            return nil
        }
    }
}

extension Timestamp {
    /// The time in the form `20261121T044612Z`, without colons, which are special to some programs.
    package var forFileNames: String {
        text.prefix { $0 != "." }.filter { $0 != "-" && $0 != ":" } + "Z"
    }
}
