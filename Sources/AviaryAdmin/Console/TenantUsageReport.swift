import AviaryCore
import AviaryServer

/// Each tenant's use and limits, for the console's Sessions page. An unknown use and a missing limit are null.
struct TenantUsageReport {
    let monitor: Monitor

    var json: AdminJSON { .array(monitor.read { $0.tenantUsage }.map(row)) }

    private func row(_ tenant: Tenant, _ usage: TenantUsage) -> AdminJSON {
        let quota = usage.quota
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
