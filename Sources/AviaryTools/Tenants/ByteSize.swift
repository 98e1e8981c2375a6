import ArgumentParser

/// A number of bytes, written as in `500`, `64K`, `100MB`, `100Mi` or `1.5G`. The units are powers of
/// 1,024, however they are spelled.
struct ByteSize: ExpressibleByArgument, CustomStringConvertible {
    let count: Int

    private static let units = ["", "K", "M", "G", "T"]

    init(_ count: Int) { self.count = count }

    init?(argument: String) {
        guard
            let (_, digits, prefix) = argument.uppercased()
                .wholeMatch(of: /([0-9]+(?:\.[0-9]+)?) ?(?:([KMGT])I?)?B?/)?.output,
            let number = Double(digits), let power = Self.units.firstIndex(of: String(prefix ?? ""))
        else { return nil }

        // Rounding down could make it 0, which lifts a limit. Half a byte is a typing error.
        let bytes = number * Double(1 << (10 * power))
        guard let count = Int(exactly: power == 0 ? bytes : bytes.rounded(.up)) else { return nil }
        self.count = count
    }

    /// The size in the largest unit that fits, with one decimal unless that is 0. It is rounded down.
    var description: String {
        let power = Self.units.indices.last { count >> (10 * $0) > 0 } ?? 0
        let unit = 1 << (10 * power)
        let tenths = count % unit * 10 / unit
        return "\(count / unit)\(tenths > 0 ? ".\(tenths)" : "")\(Self.units[power])"
    }
}
