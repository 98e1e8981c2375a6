package import AviaryConfiguration
package import AviaryCore
import AviarySystem
import AviaryWire
package import NIOCore
package import Synchronization
import Zab

/// The source of the values that the four letter words, the admin server and Prometheus report.
package final class Monitor: Sendable {
    let driver: ServerDriver
    package let configuration: ConfigurationText
    let loadRecorder: LoadRecorder
    var feed: ChangeFeed { driver.feed }
    let reloadedSettings: Mutex<ServerConfiguration>
    let boundPorts = Mutex(BoundPorts())
    /// See `Server.onReloadRequest`.
    let requestReload = Mutex<(@Sendable (@escaping Server.ReloadCompletion) -> Void)?>(nil)
    private let startedAt: Int64
    private let history = Mutex(MetricHistory())
    let memberSurvey = MemberSurvey()
    /// See `ownStatus`.
    let pendingStatus = Mutex<EventLoopFuture<[String: String]?>?>(nil)
    /// The mask that `stmk` set. It has no effect; 306 is Apache's default.
    package let traceMask = Mutex<Int64>(306)

    init(_ driver: ServerDriver, _ configuration: ConfigurationText) {
        self.driver = driver
        self.configuration = configuration
        loadRecorder = LoadRecorder(driver)
        reloadedSettings = Mutex(configuration.configuration)
        startedAt = Clock.now.monotonicMilliseconds
        adoptCurrentSettings()
    }

    package var settings: ServerConfiguration { configuration.configuration }
    /// `settings`, with the changes that reloads have made.
    package var currentSettings: ServerConfiguration { reloadedSettings.withLock { $0 } }

    /// The settings in force, from the file and from the ensemble's node.
    package var liveSettings: LiveSettings { read { $0.liveSettings } }

    func adoptCurrentSettings() {
        let source = currentSettings
        driver.enter { core, effects, _ in core.adopt(source, into: &effects) }
    }

    /// Copies values out of the core. Clients wait meanwhile, so `body` must be short.
    package func read<Value>(_ body: (borrowing ServerCore) -> Value) -> Value {
        driver.state.withLock { body($0.core) }
    }

    package var status: ServerStatus { read { ServerStatus($0, at: Clock.now) } }

    /// The event loops that serve clients and members.
    package var loops: [any EventLoop] { driver.loops.all }
    package var diskStatistics: DiskStatistics { driver.diskStatistics }

    package var portStatistics: PortStatistics { driver.portStatistics }
    package var diskFaults: DiskFaults { driver.diskFaults }

    package func learnerTraffic(on loop: any EventLoop) -> EventLoopFuture<[LearnerTraffic]> {
        driver.mainLoop.submit { self.driver.links.value?.learnerTraffic ?? [] }.hop(to: loop)
    }

    package var uptimeMilliseconds: Int64 { Clock.now.monotonicMilliseconds - startedAt }

    package var metrics: Metrics { Metrics(driver, configuration, startedAt: startedAt) }

    /// False for a quota's limits and use, if the quotas' nodes inherit an ACL that is meant to hide them.
    package func isForEveryClient(_ metric: Metric) -> Bool {
        let isOfQuota =
            metric.name.hasPrefix("quota_count_") || metric.name.hasPrefix("quota_bytes_")
        return !isOfQuota || !liveSettings.aclInheritance.passesOn(from: ReservedPath.quota)
            || isOfTenantsQuota(metric)
    }

    /// A tenant's quota is as public as its other limits.
    package func isOfTenantsQuota(_ metric: Metric) -> Bool {
        guard metric.name.hasPrefix("quota_"), let top = metric.key else { return false }
        return !liveSettings.tenants.indices(withTop: ByteString(top)).isEmpty
    }

    /// Resets the statistics. The totals reported to Prometheus are not reset.
    package func reset() {
        let before = metrics
        history.withLock { $0.carry(before) }
        driver.resetStatistics()
    }

    package func clearPossibleLoss() { driver.clearPossibleLoss() }

    /// The page for Prometheus.
    ///
    /// - Parameter names: the samples to include; empty means all.
    package func page(of names: [String], where isVisible: (Metric) -> Bool) -> String {
        let now = Clock.now.monotonicMilliseconds
        let current = metrics
        let totals = history.withLock { $0.totals(of: current, at: now) }
        let status = status
        return PrometheusText(
            totals.filter { isVisible($0.metric) }, own: ownMetrics(status),
            isServing: status.role != .looking,
            names: Set(names)
        ).text
    }

    /// Metrics that Apache does not have.
    private func ownMetrics(_ status: ServerStatus) -> [PrometheusText.Family] {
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
                [([], Double(status.zxid.counter))]),
        ]
        if status.isMember {
            families.append(
                PrometheusText.Family(
                    "aviary_leader", .gauge, "1 on the leader, 0 on other members.",
                    [([], status.leads ? 1 : 0)]))
        }
        return families + feed.families + configuration.diskFamilies + ProcessFigures.families
    }
}
