/// The text of a quota's nodes: `count=1,bytes=2`. In a limits node, ZooKeeper's format adds an
/// extra `=` and then the hard limits.
///
/// Source: StatsTrack, ZooKeeper 3.9.5.
package struct QuotaText: Hashable, Sendable {
    package var count: Int64 = -1
    package var bytes: Int64 = -1
    package var countHardLimit: Int64 = -1
    package var byteHardLimit: Int64 = -1

    package init(count: Int64 = -1, bytes: Int64 = -1) {
        self.count = count
        self.bytes = bytes
    }

    /// Parses the text; returns nil if it is malformed.
    package init?(_ text: [UInt8]) {
        let separators: Set<UInt8> = [UInt8(ascii: ","), UInt8(ascii: ";")]
        for item in text.split(whereSeparator: separators.contains) {
            let parts = item.split(
                separator: UInt8(ascii: "="), omittingEmptySubsequences: false)
            guard parts.count >= 2,
                let value = Int64(String(decoding: parts[1], as: UTF8.self))
                    ?? (parts[1].isEmpty ? -1 : nil)
            else { return nil }
            switch String(decoding: parts[0], as: UTF8.self) {
            case "count": count = value
            case "bytes": bytes = value
            case "countHardLimit": countHardLimit = value
            case "byteHardLimit": byteHardLimit = value
            default: break
            }
        }
    }

    /// The data of a `zookeeper_stats` node.
    package var usage: [UInt8] { [UInt8]("count=\(count),bytes=\(bytes)".utf8) }

    /// The data of a `zookeeper_limits` node; -1 means no limit.
    package var limits: String {
        "count=\(count),bytes=\(bytes)=;byteHardLimit=\(byteHardLimit);countHardLimit=\(countHardLimit)"
    }
}
