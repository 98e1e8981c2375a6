import ArgumentParser

/// A number of bytes, written as in `500`, `64K` or `100M`. The units are powers of 1,024.
struct ByteSize: ExpressibleByArgument, CustomStringConvertible {
    let count: Int

    private static let units = ["", "K", "M", "G", "T"]

    init(_ count: Int) { self.count = count }

    init?(argument: String) {
        let digits = argument.prefix { $0.isASCII && $0.isNumber }
        let unit = argument.dropFirst(digits.count).uppercased()
        guard let number = Int(digits), let power = Self.units.firstIndex(of: unit) else {
            return nil
        }

        let product = number.multipliedReportingOverflow(by: 1 << (10 * power))
        if product.overflow { return nil }
        count = product.partialValue
    }

    /// The size in the largest unit that fits, with one decimal unless that is 0. It is rounded down.
    var description: String {
        let power = Self.units.indices.last { count >> (10 * $0) > 0 } ?? 0
        let unit = 1 << (10 * power)
        let tenths = count % unit * 10 / unit
        return "\(count / unit)\(tenths > 0 ? ".\(tenths)" : "")\(Self.units[power])"
    }
}
