import ArgumentParser

/// A time in seconds, with a fraction if need be: `10`, `0.5`.
package struct SecondsArgument: ExpressibleByArgument, Sendable {
    package let nanoseconds: Int64

    init?(argument: String) {
        guard let seconds = Double(argument), seconds.isFinite, (0...1_000_000).contains(seconds)
        else { return nil }
        nanoseconds = Int64(seconds * 1e9)
    }

    package init(_ seconds: Int64) {
        nanoseconds = seconds * 1_000_000_000
    }

    var defaultValueDescription: String { "\(nanoseconds / 1_000_000_000)" }
}
