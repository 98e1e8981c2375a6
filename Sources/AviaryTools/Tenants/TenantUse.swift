import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryText

/// One tenant's use and limits, as `aviary tenant list` shows them.
struct TenantUse: Sendable {
    enum Resource: String, CaseIterable {
        case requestsPerSecond, bytesPerSecond, connections, watches, ephemerals, nodes, bytes

        var heading: String { rawValue.replacing("PerSecond", with: "/s").uppercased() }
    }

    struct Figure: Sendable {
        /// Nil if it could not be read.
        var used: Int?
        /// Nil if there is none, or it could not be read.
        var limit: Int?
    }

    let name: String
    var isBlocked = false
    private(set) var isQuotaUnknown = false
    private let tenant: Tenant
    private let subtree: Path
    /// A resource that nobody counts has no figure.
    private var figures: [Resource: Figure]

    /// - Parameter name: the name behind the tenant's key; nil if no top-level node has it.
    init(_ tenant: Tenant, name: TenantName?, before: [SettingsMember], now: [SettingsMember]) {
        self.tenant = tenant
        self.name = name?.description ?? tenant.name
        subtree =
            switch tenant.scope {
            case .identity: name?.subtree ?? .root / tenant.name
            case .subtree(let top): Path.root.child(top.bytes)
            }

        func figure(_ values: [Double], _ limit: Int) -> Figure {
            Figure(
                used: values.max().flatMap { Int(exactly: $0.rounded()) },
                limit: limit > 0 ? limit : nil)
        }
        func levels(_ metric: String) -> [Double] {
            now.compactMap { $0.metric("\(tenant.name)_tenant_\(metric)") }
        }
        func rates(_ metric: String) -> [Double] {
            now.compactMap { $0.rate(of: "\(tenant.name)_tenant_\(metric)", since: before) }
        }

        figures = [
            .requestsPerSecond: figure(rates("requests"), tenant.requestsPerSecond),
            .bytesPerSecond: figure(rates("bytes"), tenant.bytesPerSecond),
            .watches: figure(levels("watches"), tenant.watches),
            .ephemerals: figure(levels("ephemerals"), tenant.ephemerals),
        ]
        if tenant.identity != nil {
            figures[.connections] = figure(levels("connections"), tenant.connections)
        }
    }

    /// A client from `aviary init` that is no tenant yet, so that no member counts its use.
    init(_ name: TenantName, _ identity: Identity) {
        self.name = name.description
        tenant = Tenant(name: name.key, scope: .identity(identity))
        subtree = name.subtree
        figures = [:]
    }

    func addingQuota(_ zk: ZooKeeper) async -> TenantUse {
        func known(_ number: Int64) -> Int? { number < 0 ? nil : Int(number) }

        var use = self
        do throws(ClientError) {
            guard let (limits, usage) = try await SubtreeQuota(subtree: subtree).read(zk) else {
                return use
            }
            use.figures[.nodes] = Figure(
                used: known(usage.count), limit: known(limits.countHardLimit))
            use.figures[.bytes] = Figure(
                used: known(usage.bytes), limit: known(limits.byteHardLimit))
        } catch {
            use.isQuotaUnknown = true
            use.figures[.nodes] = Figure()
            use.figures[.bytes] = Figure()
        }
        return use
    }

    // MARK: Output

    static func table(of uses: [TenantUse]) -> TextTable {
        let resources = Resource.allCases.map { ($0.heading, TextTable.Side.right) }
        var table = TextTable([("TENANT", .left)] + resources + [("IDENTITY OR PATH", .left)])
        for use in uses {
            let scope = use.identityText.map { Path.shown(Array($0.utf8)) } ?? use.subtree.shown
            table.add(
                [use.name] + Resource.allCases.map(use.cell) + [
                    scope + (use.isBlocked ? " (blocked)" : "")
                ])
        }
        return table
    }

    var json: JSONObject {
        let byName = Dictionary(uniqueKeysWithValues: figures.map { ($0.key.rawValue, $0.value) })
        let used = byName.compactMapValues(\.used)
        let limits = byName.compactMapValues(\.limit)
        return [
            "name": name, "key": tenant.name, "identity": identityText,
            "subtree": subtree.description, "blocked": isBlocked, "used": used, "limits": limits,
        ]
    }

    private var identityText: String? { tenant.identity?.redactedText }

    private func cell(_ resource: Resource) -> String {
        guard let figure = figures[resource] else { return "-" }

        let isSize = resource == .bytes || resource == .bytesPerSecond
        func text(_ number: Int) -> String { isSize ? "\(ByteSize(number))" : "\(number)" }
        return (figure.used.map(text) ?? "?") + (figure.limit.map { "/" + text($0) } ?? "")
    }
}

extension SettingsMember {
    /// A counter's growth per second, by the member's own clock; nil after a restart.
    fileprivate func rate(of counter: String, since earlier: [SettingsMember]) -> Double? {
        guard let before = earlier.first(where: { $0.name == name }),
            let count = metric(counter), let oldCount = before.metric(counter), count >= oldCount,
            let time = metric("uptime"), let oldTime = before.metric("uptime"), time > oldTime
        else { return nil }
        return (count - oldCount) * 1000 / (time - oldTime)
    }
}
