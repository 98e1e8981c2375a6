/// A moment in milliseconds since 1970, UTC.
package struct Timestamp: Hashable, Sendable {
    package var milliseconds: Int64

    package init(milliseconds: Int64) {
        self.milliseconds = milliseconds
    }

    private static let dayMilliseconds: Int64 = 86_400_000

    /// The time in ISO 8601, as in `2026-11-21T04:46:12.345Z`.
    package var text: String {
        let (date, time, rest) = parts
        return
            "\(date.year.digits(4))-\(date.month.digits(2))-\(date.day.digits(2))T\(time).\(rest.digits(3))Z"
    }

    /// The time in the format of Java's `Date.toString`: `Sat Nov 21 01:44:06 UTC 2026`.
    package var javaText: String {
        let (date, time, _) = parts
        return
            "\(weekday) \(Self.months[Int(date.month) - 1]) \(date.day.digits(2)) \(time) UTC \(date.year)"
    }

    /// The time in the format of HTTP headers: `Sat, 21 Nov 2026 01:44:06 GMT`.
    package var httpText: String {
        let (date, time, _) = parts
        return
            "\(weekday), \(date.day.digits(2)) \(Self.months[Int(date.month) - 1]) \(date.year) \(time) GMT"
    }

    private var day: Int64 { Self.floorDivide(milliseconds, Self.dayMilliseconds) }
    private var weekday: String { Self.weekdays[Int((day % 7 + 7) % 7)] }

    private var parts:
        (date: (year: Int64, month: Int64, day: Int64), time: String, milliseconds: Int64)
    {
        // A damaged file can hold any number, and the start of the lowest one's day would overflow.
        let rest =
            (milliseconds % Self.dayMilliseconds + Self.dayMilliseconds) % Self.dayMilliseconds
        let time = [rest / 3_600_000, rest / 60_000 % 60, rest / 1000 % 60].map { $0.digits(2) }
        return (Self.civil(fromDay: day), time.joined(separator: ":"), rest % 1000)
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
        var reader = DigitReader(expanded ?? rearranged(text) ?? text)
        guard let year = reader.number(4), reader.take("-"), let month = reader.number(2),
            reader.take("-"), let day = reader.number(2), year >= 1970, (1...12).contains(month),
            (1...31).contains(day)
        else { return nil }
        var milliseconds = self.day(year: year, month: month, ofMonth: day) * dayMilliseconds
        // Rejects dates such as 30 February.
        guard civil(fromDay: floorDivide(milliseconds, dayMilliseconds)).day == day else {
            return nil
        }
        if reader.isAtEnd { return (Timestamp(milliseconds: milliseconds), .unsaid) }
        guard reader.take("T") || reader.take("t") || reader.take(" "),
            let time = reader.timeOfDay(), let zone = reader.zone(), reader.isAtEnd
        else { return nil }
        milliseconds += time
        if case .ahead(let offset) = zone, milliseconds < offset { return nil }
        return (Timestamp(milliseconds: milliseconds), zone)
    }

    /// Starts with the weekday of 1 January 1970.
    private static let weekdays = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"]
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

    // MARK: The calendar
    // Years are counted from March on, so that a leap day is the last day of its year.

    private static func day(year: Int64, month: Int64, ofMonth: Int64) -> Int64 {
        let shifted = month <= 2 ? year - 1 : year
        let era = floorDivide(shifted, 400)
        let ofEra = shifted - era * 400
        let ofYear = (153 * (month + (month > 2 ? -3 : 9)) + 2) / 5 + ofMonth - 1
        return era * 146_097 + ofEra * 365 + ofEra / 4 - ofEra / 100 + ofYear - 719_468
    }

    private static func civil(fromDay day: Int64) -> (year: Int64, month: Int64, day: Int64) {
        let shifted = day + 719_468
        let era = floorDivide(shifted, 146_097)
        let ofEra = shifted - era * 146_097
        let yearOfEra = (ofEra - ofEra / 1460 + ofEra / 36524 - ofEra / 146_096) / 365
        let ofYear = ofEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let monthFromMarch = (5 * ofYear + 2) / 153
        let ofMonth = ofYear - (153 * monthFromMarch + 2) / 5 + 1
        let month = monthFromMarch < 10 ? monthFromMarch + 3 : monthFromMarch - 9
        return (yearOfEra + era * 400 + (month <= 2 ? 1 : 0), month, ofMonth)
    }

    private static func floorDivide(_ value: Int64, _ divisor: Int64) -> Int64 {
        let quotient = value / divisor
        return value % divisor < 0 ? quotient - 1 : quotient
    }
}

/// Consumes the fields of a timestamp from a string.
private struct DigitReader {
    private var rest: Substring

    init(_ text: String) {
        rest = text[...]
    }

    var isAtEnd: Bool { rest.isEmpty }

    mutating func take(_ character: Character) -> Bool {
        guard rest.first == character else { return false }
        rest.removeFirst()
        return true
    }

    /// Reads a number of exactly `count` digits.
    mutating func number(_ count: Int) -> Int64? {
        let digits = rest.prefix(count)
        guard digits.count == count, digits.allSatisfy({ ("0"..."9").contains($0) }) else {
            return nil
        }
        rest.removeFirst(count)
        return Int64(digits)
    }

    /// Milliseconds since midnight.
    mutating func timeOfDay() -> Int64? {
        guard var hour = number(2), take(":"), let minute = number(2), hour < 24, minute < 60
        else { return nil }
        var seconds: Int64 = 0
        var milliseconds: Int64 = 0
        if take(":") {
            guard let value = number(2), value <= 60 else { return nil }
            seconds = value
            if take(".") || take(",") {
                let digits = rest.prefix { ("0"..."9").contains($0) }
                guard let value = Int64((digits + "00").prefix(3)), !digits.isEmpty else {
                    return nil
                }
                milliseconds = value
                rest.removeFirst(digits.count)
            }
        }
        if let half = [" AM", " PM"].firstIndex(of: rest.prefix(3).uppercased()),
            rest.dropFirst(3).first?.isLetter != true
        {
            guard (1...12).contains(hour) else { return nil }
            hour = hour % 12 + 12 * Int64(half)
            rest.removeFirst(3)
        }
        return ((hour * 60 + minute) * 60 + seconds) * 1000 + milliseconds
    }

    mutating func zone() -> Timestamp.Zone? {
        _ = take(" ")
        if isAtEnd { return .unsaid }
        let isAhead = take("+")
        guard isAhead || take("-") else { return name() }
        guard let hour = number(2) else { return nil }
        _ = take(":")
        guard let minute = isAtEnd ? 0 : number(2), hour < 24, minute < 60 else { return nil }
        let milliseconds = (hour * 60 + minute) * 60_000
        return .ahead(isAhead ? milliseconds : -milliseconds)
    }

    private mutating func name() -> Timestamp.Zone? {
        let name = rest.prefix { $0.isASCII && $0.isLetter }
        rest.removeFirst(name.count)
        if name.isEmpty { return nil }
        return ["Z", "UTC", "GMT", "UT"].contains(name.uppercased()) ? .ahead(0) : .named("\(name)")
    }
}

extension Timestamp {
    /// The time in the form `20261121T044612Z`, without colons, which are special to some programs.
    package var forFileNames: String {
        text.prefix { $0 != "." }.filter { $0 != "-" && $0 != ":" } + "Z"
    }
}
