import ArgumentParser

/// A duration: a number with a unit, as in `500ms`, `1.5s`, `5m`, `2h` or `1d`, or a number of seconds.
package struct SecondsArgument: ExpressibleByArgument, Sendable {
    package let nanoseconds: Int64

    private static let maximumSeconds = 3_000_000.0
    private static let units: KeyValuePairs<String, Double> = [
        "ms": 1e6, "s": 1e9, "m": 60e9, "min": 60e9, "h": 3600e9, "d": 86400e9,
    ]

    package init?(argument: String) {
        let unit = Self.units.first { argument.hasSuffix($0.key) }
        guard let number = Double(argument.dropLast(unit?.key.count ?? 0)) else { return nil }
        let nanoseconds = number * (unit?.value ?? 1e9)
        guard (0...Self.maximumSeconds * 1e9).contains(nanoseconds) else { return nil }
        self.nanoseconds = Int64(nanoseconds.rounded())
    }

    package init(_ seconds: Int64) {
        nanoseconds = seconds * 1_000_000_000
    }

    package var duration: Duration { .nanoseconds(nanoseconds) }

    package var defaultValueDescription: String { "\(nanoseconds / 1_000_000_000)s" }
}
