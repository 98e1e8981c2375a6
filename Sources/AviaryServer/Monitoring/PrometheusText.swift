import Zab

/// The Prometheus exposition text, with the same names, types and meanings as Apache's.
///
/// Source: PrometheusMetricsProvider, ZooKeeper 3.9.5 and 3.10.0; the format is "text/plain;
/// version=0.0.4". 3.10 has renamed the counters, and replaced the quantile 0.9 with 0.95. Both forms
/// are served, so that the dashboards of either release work.
struct PrometheusText {
    enum Kind: String, Sendable {
        case counter, gauge, summary, histogram
    }

    /// Samples that share a name.
    struct Family: Sendable {
        let name: String
        let kind: Kind
        let help: String
        let samples: [(labels: [(String, String)], value: Double)]

        init(
            _ name: String, _ kind: Kind, _ help: String,
            _ samples: [(labels: [(String, String)], value: Double)]
        ) {
            self.name = name
            self.kind = kind
            self.help = help
            self.samples = samples
        }
    }

    private(set) var text = ""
    private let names: Set<String>

    /// - Parameters:
    ///   - totals: from `MetricHistory.totals`.
    ///   - isServing: if false, Apache's gauges are omitted, because existing alerts detect a lost
    ///     quorum by their absence.
    ///   - names: the samples to include; empty means all.
    init(
        _ totals: [(metric: Metric, earlier: Distribution?)], own: [Family], isServing: Bool,
        names: Set<String>
    ) {
        self.names = names
        var families: [String: [(metric: Metric, earlier: Distribution?)]] = [:]
        var order: [String] = []
        for total in totals where !MetricHelp.onlyInWords.contains(total.metric.name) {
            let name = total.metric.name
            if families[name] == nil { order.append(name) }
            families[name, default: []].append(total)
        }
        for name in order {
            guard let metrics = families[name], let kind = metrics[0].metric.value.kind,
                isServing || kind != .gauge || MetricHelp.own.contains(name)
            else { continue }
            for exposed in Self.exposedNames(of: name, kind) { add(exposed, kind, metrics) }
        }
        for (name, kind) in MetricHelp.keyed
        where families[name] == nil && (isServing || kind != .gauge) {
            for exposed in Self.exposedNames(of: name, kind) {
                begin(exposed, kind, MetricHelp.text(of: name))
            }
        }
        for family in own {
            begin(family.name, family.kind, family.help)
            for sample in family.samples { add(family.name, sample.labels, sample.value) }
        }
    }

    private static func exposedNames(of name: String, _ kind: Kind) -> [String] {
        if MetricHelp.own.contains(name) { return ["aviary_\(name)"] }
        guard kind == .counter, !name.hasSuffix("_total") else { return [name] }

        let isNew = ["op_count_", "ttl_node_"].contains(where: name.hasPrefix)
        return (isNew ? [] : [name]) + ["\(name)_total"]
    }

    private mutating func add(
        _ name: String, _ kind: Kind, _ metrics: [(metric: Metric, earlier: Distribution?)]
    ) {
        begin(name, kind, MetricHelp.text(of: metrics[0].metric.name))
        for (metric, earlier) in metrics {
            let labels = metric.key.map { [("key", $0)] } ?? []
            switch metric.value {
            case .text: continue
            case .counter(let value), .gauge(let value): add(name, labels, Double(value))
            case .fraction(let value): add(name, labels, value)
            case .summary(let value): add(name, labels, value, [0.5], earlier)
            case .distribution(let value):
                add(name, labels, value, [0.5, 0.9, 0.95, 0.99], earlier)
            }
        }
    }

    private mutating func add(
        _ name: String, _ labels: [(String, String)], _ value: Distribution, _ parts: [Double],
        _ earlier: Distribution?
    ) {
        for part in parts {
            let late = value.percentile(part, since: earlier)
            add(name, labels + [("quantile", "\(part)")], late.map { Double($0) } ?? .nan)
        }
        add("\(name)_count", labels, Double(value.summary.count))
        add("\(name)_sum", labels, Double(value.summary.sum))
    }

    private mutating func begin(_ name: String, _ kind: Kind, _ help: String) {
        guard names.isEmpty || names.contains(where: { $0.hasPrefix(name) }) else { return }
        text += "# HELP \(name) \(help)\n# TYPE \(name) \(kind.rawValue)\n"
    }

    private mutating func add(_ name: String, _ labels: [(String, String)], _ value: Double) {
        guard names.isEmpty || names.contains(name) else { return }
        let all = labels.map { "\($0.0)=\"\(Self.escaped($0.1))\"" }.joined(separator: ",")
        let number = value.isNaN ? "NaN" : "\(value)"
        text += "\(name)\(all.isEmpty ? "" : "{\(all)}") \(number)\n"
    }

    private static func escaped(_ text: String) -> String {
        var result = ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\\": result += "\\\\"
            case "\"": result += "\\\""
            case "\n": result += "\\n"
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result
    }
}

extension Metric.Value {
    /// The Prometheus metric type; nil for a non-numeric value.
    fileprivate var kind: PrometheusText.Kind? {
        switch self {
        case .text: nil
        case .counter: .counter
        case .gauge, .fraction: .gauge
        case .summary, .distribution: .summary
        }
    }
}
