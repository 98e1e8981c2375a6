import AviaryConfiguration
import AviaryCore
import AviaryServer
import AviaryWire

/// Each tenant's use and limits, for the console's Sessions page. An unknown use and a missing limit are null.
struct TenantReport {
    let monitor: Monitor
    let principal: AdminPrincipal

    var json: AdminJSON {
        let tenants = monitor.read { $0.tenantUsage }
        let quotas = tenants.isEmpty ? [] : visible(monitor.read { $0.tree.quotaUse })
        let names = TenantName.byKey(quotas.map { "\($0.namespace)" })

        return .array(
            tenants.map { tenant, usage in
                let subtree =
                    switch tenant.scope {
                    case .subtree(let name): "\(name)"
                    case .identity: names[tenant.name]?.description ?? ""
                    }
                let namespace = ByteString(subtree)
                return row(tenant, usage, quotas.first { $0.namespace == namespace })
            })
    }

    /// Quotas are as private as their nodes.
    private func visible(_ quotas: [QuotaUse]) -> [QuotaUse] {
        if principal.isAdministrator || quotas.isEmpty { return quotas }

        let mayRead = (try? monitor.branch(at: ReservedPath.quota, for: principal)) != nil
        guard mayRead, principal.refusalOfNodes == nil else { return [] }
        return quotas.filter {
            let limits = ReservedPath.quota / "\($0.namespace)" / "zookeeper_limits"
            return monitor.isVisible(limits, to: principal)
        }
    }

    private func row(_ tenant: Tenant, _ usage: TenantUsage, _ quota: QuotaUse?) -> AdminJSON {
        let bound = { (limit: Int) -> AdminJSON in limit > 0 ? .number(limit) : .null }
        let size = { (value: Int64?) -> AdminJSON in
            value.flatMap { $0 >= 0 ? .integer($0) : nil } ?? .null
        }

        let limits: AdminJSON = .object([
            ("requestsPerSecond", bound(tenant.requestsPerSecond)),
            ("bytesPerSecond", bound(tenant.bytesPerSecond)),
            ("connections", bound(tenant.connections)), ("watches", bound(tenant.watches)),
            ("ephemerals", bound(tenant.ephemerals)),
            ("nodes", size(quota?.countLimit)), ("dataBytes", size(quota?.byteLimit)),
        ])
        return .object([
            ("name", .string(tenant.name)), ("requests", .number(usage.requests)),
            ("bytes", .number(usage.bytes)), ("delayed", .number(usage.delayedRequests)),
            ("refused", .number(usage.refusals)), ("connections", .number(usage.connections)),
            ("watches", .number(usage.watches)),
            ("ephemerals", usage.ephemerals.map { .number($0) } ?? .null),
            ("nodes", size(quota?.count)), ("dataBytes", size(quota?.bytes)), ("limits", limits),
        ])
    }
}
