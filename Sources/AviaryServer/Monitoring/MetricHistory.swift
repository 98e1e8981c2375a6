import Zab

/// State that Prometheus needs and `mntr` does not. The totals before each reset are kept because
/// Prometheus counters must never decrease. Earlier distributions are kept because Prometheus
/// percentiles cover only a recent window.
struct MetricHistory: Sendable {
    private struct Name: Hashable {
        let name: String
        let key: String?

        init(_ metric: Metric) {
            name = metric.name
            key = metric.key
        }
    }

    private struct Mark: Sendable {
        let time: Int64
        let distributions: [Name: Distribution]
    }

    /// Source: io.prometheus.client.Summary 0.9.0: ten minutes in five parts.
    private static let windowMilliseconds: Int64 = 600_000
    private static let partMilliseconds: Int64 = 120_000

    private var carried: [Name: Metric.Value] = [:]
    /// Oldest first.
    private var marks: [Mark] = []

    /// Saves the metrics' current totals. Call before the statistics are reset.
    mutating func carry(_ metrics: Metrics) {
        for metric in metrics.list { carried[Name(metric)] = total(metric) }
    }

    /// The metric's total since startup, across resets.
    private func total(_ metric: Metric) -> Metric.Value {
        switch (metric.value, carried[Name(metric)]) {
        case (.counter(let value), .counter(let before)): .counter(value + before)
        case (.summary(let value), .summary(let before)): .summary(before.adding(value))
        case (.distribution(let value), .distribution(let before)):
            .distribution(before.adding(value))
        default: metric.value
        }
    }

    /// Each metric's total since startup, and its distribution at the start of the percentile
    /// window.
    ///
    /// - Parameter time: monotonic milliseconds.
    mutating func totals(
        of metrics: Metrics, at time: Int64
    ) -> [(metric: Metric, earlier: Distribution?)] {
        var all = metrics.list.map { Metric(name: $0.name, key: $0.key, value: total($0)) }
        // After a reset, a keyed metric is missing from the list until it is next counted.
        let names = Set(metrics.list.map { Name($0) })
        for (name, value) in carried where name.key != nil && !names.contains(name) {
            all.append(Metric(name: name.name, key: name.key, value: value))
        }
        while marks.count > 1, marks[1].time <= time - Self.windowMilliseconds {
            marks.removeFirst()
        }
        let earliest = marks.first
        if marks.last.map({ time - $0.time >= Self.partMilliseconds }) ?? true {
            marks.append(Mark(time: time, distributions: Self.distributions(in: all)))
        }
        // Until a full window has passed, all values count as recent.
        let isPast = earliest.map { time - $0.time >= Self.windowMilliseconds } ?? false
        return all.map { ($0, isPast ? earliest?.distributions[Name($0)] : nil) }
    }

    private static func distributions(in metrics: [Metric]) -> [Name: Distribution] {
        var distributions: [Name: Distribution] = [:]
        for metric in metrics {
            switch metric.value {
            case .summary(let value), .distribution(let value): distributions[Name(metric)] = value
            case .text, .counter, .gauge, .fraction: continue
            }
        }
        return distributions
    }
}

extension Distribution {
    fileprivate func adding(_ other: Distribution) -> Distribution {
        var sum = self
        sum.add(other)
        return sum
    }
}
