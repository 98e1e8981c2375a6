/// An interval in a `zoo.cfg`: hours, or a whole number with a unit, as in `30m`.
///
/// Source: Time.parseTimeInterval and QuorumPeerConfig.parseProperties, ZooKeeper 3.10.
package enum IntervalText {
    static let hour: Int64 = 3_600_000

    /// The units, largest first.
    private static let units: KeyValuePairs<String, Int64> = [
        "": hour, "m": 60_000, "s": 1000, "ms": 1,
    ]
    private static let otherUnits = ["h": hour, "d": 24 * hour]

    /// Parses an interval. Returns nil unless the text is a whole number with a valid unit.
    package static func milliseconds(of text: String) -> Int64? {
        let digits = text.prefix { !$0.isLetter }
        let name = text.dropFirst(digits.count).lowercased()
        guard let number = Int32(digits),
            let unit = units.first(where: { $0.key == name })?.value ?? otherUnits[name]
        else { return nil }
        return Int64(number) * unit
    }

    /// Whole hours have no unit, as in ZooKeeper 3.9.
    static func text(milliseconds: Int64) -> String {
        let unit = units.first { milliseconds.isMultiple(of: $0.value) } ?? ("ms", 1)
        return "\(milliseconds / unit.value)\(unit.key)"
    }
}
