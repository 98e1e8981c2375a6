import Zab

/// The answer to `mntr`: a line for each value.
///
/// Source: MonitorCommand and DefaultMetricsProvider, ZooKeeper 3.9.5.
package struct MonitorText {
    package enum Value {
        case text(String)
        case integer(Int64)
        /// A number printed with at most four decimals.
        case fraction(Double)
    }

    /// Names are without the prefix `zk_`.
    package private(set) var values: [(name: String, value: Value)] = []
    /// Maps each sanitized name to its original key.
    private var keys: [String: [UInt8]] = [:]

    package init(_ metrics: Metrics) {
        for key in metrics.list.compactMap(\.key) where Self.word(key) == key {
            keys[key] = Array(key.utf8)
        }
        for metric in metrics.list { add(metric) }
    }

    var text: String {
        values.map { name, value in
            switch value {
            case .text(let text): "zk_\(name)\t\(text)\n"
            case .integer(let number): "zk_\(name)\t\(number)\n"
            case .fraction(let number): "zk_\(name)\t\(number.javaText)\n"
            }
        }.joined()
    }

    private mutating func add(_ metric: Metric) {
        let name = metric.key.map { "\(uniqueWord($0))_\(metric.name)" } ?? metric.name
        switch metric.value {
        case .text(let value): values.append((name, .text(value)))
        case .counter(let value), .gauge(let value): add(name, Int64(value))
        case .fraction(let value): values.append((name, .fraction(value.toFourDecimals)))
        case .summary(let distribution): add(name, distribution.summary)
        case .distribution(let distribution):
            add(name, distribution.summary)
            for (prefix, part) in [("p50", 0.5), ("p95", 0.95), ("p99", 0.99), ("p999", 0.999)] {
                add("\(prefix)_\(name)", distribution.percentile(part))
            }
        }
    }

    /// Sanitizes a key, and appends underscores until the result is unique, so that `a b` does not
    /// collide with `a_b`.
    private mutating func uniqueWord(_ key: String) -> String {
        let bytes = Array(key.utf8)
        var word = Self.word(key)
        while keys[word, default: bytes] != bytes { word += "_" }
        keys[word] = bytes
        return word
    }

    /// Sanitizes a key: node names may contain anything, and some parsers stop at a line that they
    /// cannot split.
    private static func word(_ key: String) -> String {
        String(
            key.unicodeScalars.map { scalar in
                let isPlain =
                    scalar.isASCII
                    && (scalar.properties.isAlphabetic || ("0"..."9").contains(scalar)
                        || "_.-".unicodeScalars.contains(scalar))
                return isPlain ? Character(scalar) : "_"
            })
    }

    private mutating func add(_ name: String, _ summary: Summary) {
        values.append(("avg_\(name)", .fraction(summary.average.toFourDecimals)))
        add("min_\(name)", summary.minimum)
        add("max_\(name)", summary.maximum)
        add("cnt_\(name)", Int64(summary.count))
        add("sum_\(name)", summary.sum)
    }

    private mutating func add(_ name: String, _ value: Int64) {
        values.append((name, .integer(value)))
    }
}

extension Double {
    /// The number as Java prints it, with one to four decimals.
    var javaText: String { "\(toFourDecimals)" }

    package var toFourDecimals: Double { (self * 10_000).rounded() / 10_000 }
}
