import AviaryCore
import AviaryWire
import Zab

/// A metric under ZooKeeper's name, independent of the output format.
package struct Metric: Sendable {
    enum Value: Sendable {
        case text(String)
        /// Only increases, until a reset.
        case counter(Int)
        case gauge(Int)
        case fraction(Double)
        /// A distribution for which `mntr` reports no percentiles.
        case summary(Distribution)
        case distribution(Distribution)
    }

    package let name: String
    /// The namespace, tenant or learner id that the value applies to.
    let key: String?
    let value: Value

    fileprivate var isApacheGauge: Bool {
        switch value {
        case .text, .gauge, .fraction:
            key == nil && !MetricHelp.own.contains(name) && !MetricHelp.forDoctor.contains(name)
        case .counter, .summary, .distribution: false
        }
    }
}

/// The metrics of a server, in `mntr` order.
package struct Metrics: Sendable {
    private(set) var list: [Metric] = []

    mutating func text(_ name: String, _ value: String) { add(name, .text(value)) }

    mutating func counter(_ name: String, _ value: Int, of key: String? = nil) {
        add(name, .counter(value), of: key)
    }

    mutating func gauge(_ name: String, _ value: some BinaryInteger, of key: String? = nil) {
        add(name, .gauge(Int(clamping: value)), of: key)
    }

    mutating func fraction(_ name: String, _ value: Double, of key: String? = nil) {
        add(name, .fraction(value), of: key)
    }

    mutating func summary(_ name: String, _ value: Distribution, of key: String? = nil) {
        add(name, .summary(value), of: key)
    }

    mutating func distribution(_ name: String, _ value: Distribution, of key: String? = nil) {
        add(name, .distribution(value), of: key)
    }

    /// Some monitors, such as collectd and ZooKeeper's own Nagios check, read only the first 2,048 bytes.
    mutating func putApacheGaugesFirst() {
        list = list.filter(\.isApacheGauge) + list.filter { !$0.isApacheGauge }
    }

    package func filter(_ isIncluded: (Metric) -> Bool) -> Metrics {
        Metrics(list: list.filter(isIncluded))
    }

    private mutating func add(_ name: String, _ value: Metric.Value, of key: String? = nil) {
        guard key?.utf8.count ?? 0 <= NamespaceTraffic.maximumNameBytes else { return }
        list.append(Metric(name: name, key: key, value: value))
    }
}
