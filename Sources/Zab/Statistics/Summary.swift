/// The count, sum and extremes of a series of values; times are in milliseconds.
package struct Summary: Sendable, Hashable {
    package private(set) var count = 0
    package private(set) var sum: Int64 = 0
    package private(set) var minimum: Int64 = 0
    package private(set) var maximum: Int64 = 0
    package private(set) var last: Int64 = 0

    package init() {}

    package var average: Double { count == 0 ? 0 : Double(sum) / Double(count) }

    package mutating func add(_ value: Int64) {
        minimum = count == 0 ? value : min(minimum, value)
        maximum = max(maximum, value)
        count &+= 1
        sum &+= value
        last = value
    }

    /// Merges another summary into this one.
    package mutating func add(_ other: Summary) {
        if other.count == 0 { return }
        minimum = count == 0 ? other.minimum : min(minimum, other.minimum)
        maximum = max(maximum, other.maximum)
        count += other.count
        sum &+= other.sum
        last = other.last
    }
}

/// A histogram of values, accurate to within a fifth of each value.
package struct Distribution: Sendable, Hashable {
    package private(set) var summary = Summary()
    /// The bucket counts. The first buckets hold one value each; after them, there are four per
    /// power of two.
    private var counts = [Int](repeating: 0, count: bucketCount)

    private static let exactBuckets = 16
    private static let bucketsPerDoubling = 4
    private static let bucketCount = exactBuckets + 24 * bucketsPerDoubling

    package init() {}

    package var count: Int { summary.count }
    package var sum: Int64 { summary.sum }
    package var average: Double { summary.average }
    package var minimum: Int64 { summary.minimum }
    package var maximum: Int64 { summary.maximum }
    package var last: Int64 { summary.last }

    package mutating func add(_ value: Int64) {
        summary.add(value)
        counts[Self.bucket(of: value)] &+= 1
    }

    /// Merges another distribution into this one.
    package mutating func add(_ other: Distribution) {
        summary.add(other.summary)
        for bucket in counts.indices { counts[bucket] += other.counts[bucket] }
    }

    /// A percentile (`part` from 0 to 1) of the values added since an earlier state; nil if there
    /// are none.
    package func percentile(_ part: Double, since earlier: Distribution?) -> Int64? {
        guard let earlier else { return summary.count == 0 ? nil : percentile(part) }
        var recent = self
        for bucket in counts.indices { recent.counts[bucket] -= earlier.counts[bucket] }
        let count = summary.count - earlier.summary.count
        return count > 0 ? recent.percentile(part, of: count) : nil
    }

    /// The cumulative count of values up to each bound.
    package func counts(upTo bounds: [Int64]) -> [Int] {
        bounds.map { bound in
            counts.indices.prefix { Self.upperBound(of: $0) <= bound }.reduce(0) { $0 + counts[$1] }
        }
    }

    /// A percentile (`part` from 0 to 1) of all values; 0 if there are none.
    package func percentile(_ part: Double) -> Int64 { percentile(part, of: summary.count) }

    private func percentile(_ part: Double, of count: Int) -> Int64 {
        let wanted = Int((Double(count) * part).rounded(.up))
        var seen = 0
        for bucket in counts.indices {
            seen += counts[bucket]
            if seen > 0 && seen >= wanted {
                return min(Self.upperBound(of: bucket), summary.maximum)
            }
        }
        return 0
    }

    private static func bucket(of value: Int64) -> Int {
        if value < exactBuckets { return Int(max(0, value)) }
        // The value has from 5 to 63 bits, so nothing here can overflow.
        let doublings = value.bitWidth &- 1 &- value.leadingZeroBitCount
        let quarter = Int(value &>> (doublings &- 2)) & 3
        return min(
            bucketCount - 1, exactBuckets &+ (doublings &- 4) &* bucketsPerDoubling &+ quarter)
    }

    private static func upperBound(of bucket: Int) -> Int64 {
        if bucket < exactBuckets { return Int64(bucket) }
        let (doublings, quarter) = (bucket - exactBuckets).quotientAndRemainder(
            dividingBy: bucketsPerDoubling)
        return Int64(5 + quarter) << Int64(doublings + 2) - 1
    }
}
