import AviaryCore
import AviaryWire
import Synchronization
import Zab

/// What the four letter words, the admin server and Prometheus tell of a server's values.
final class Monitor: Sendable {
    let host: Host
    let configuration: ConfigurationText
    private let startedAt: Int64
    private let history = Mutex(MetricHistory())
    /// What `stmk` set. Nothing is traced by it; 306 is Apache's at rest.
    let traceMask = Mutex<Int64>(306)

    init(_ host: Host, _ configuration: ConfigurationText) {
        self.host = host
        self.configuration = configuration
        startedAt = Clock.now.monotonicMilliseconds
    }

    var uptimeMilliseconds: Int64 { Clock.now.monotonicMilliseconds - startedAt }

    var metrics: Metrics { Metrics(host, configuration, startedAt: startedAt) }

    /// Begins to count anew, but for Prometheus.
    func reset() {
        let before = metrics
        history.withLock { $0.carry(before) }
        host.resetStatistics()
    }

    /// The page for Prometheus.
    ///
    /// - Parameter names: the samples that are wanted; none: all.
    func page(of names: [String], for visitor: Visitor) -> String {
        let now = Clock.now.monotonicMilliseconds
        let current = metrics
        let totals = history.withLock { $0.totals(of: current, at: now) }
        let isServing = host.enter { core, _, _ in core.role != .looking }
        let isVisible = metricFilter(for: visitor)
        return PrometheusText(
            totals.filter { isVisible($0.metric) }, own: ownMetrics, isServing: isServing,
            names: Set(names)
        ).text
    }

    /// Those that Apache does not have.
    private var ownMetrics: [PrometheusText.Family] {
        let (leads, zxid, isMember) = host.enter { core, _, _ in
            (core.role == .leading, core.tree.lastProcessedZxid, core.isMember)
        }
        var families = [
            PrometheusText.Family(
                "aviary_build_info", .gauge, "The versions of Aviary and of its protocol.",
                [
                    (
                        [
                            ("version", AviaryVersion.number),
                            ("zookeeper", AviaryVersion.compatible),
                        ], 1
                    )
                ]),
            PrometheusText.Family(
                "aviary_epoch_transactions", .gauge,
                "The last transaction's number in its epoch; at 4294967295 a new leader is elected.",
                [([], Double(zxid.counter))]),
        ]
        if isMember {
            families.append(
                PrometheusText.Family(
                    "aviary_leader", .gauge, "1 on the leader, 0 on other members.",
                    [([], leads ? 1 : 0)]))
        }
        return families + configuration.diskFamilies + ProcessFigures.families
    }
}
