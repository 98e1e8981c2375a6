package import AviaryConfiguration
import AviaryCore
import Synchronization

extension Server {
    /// Applies the tenants and privileges of a configuration that was read again. Calls must not overlap.
    ///
    /// - Returns: the changed keys that take effect only after a restart.
    package func reload(_ configuration: ServerConfiguration) async -> [String] {
        driver.enter { core, effects, _ in
            core.adopt(configuration.privileges)
            TenantReload.begin(configuration.core.tenants, in: &core, into: &effects)
        }
        while driver.enter({ core, _, _ in TenantReload.recountWatches(in: &core) }) {
            try? await Task.sleep(for: .milliseconds(1))
        }
        return monitor.reloadedSettings.withLock { $0.reload(from: configuration) }
    }
}
