package import AviaryConfiguration
import AviaryCore
import Synchronization

extension Server {
    package typealias ReloadCompletion = @Sendable (WordReply) -> Void

    /// Sets the function that an administrator's `aviary reload` calls, on an event loop.
    package func onReloadRequest(
        _ handler: @escaping @Sendable (@escaping ReloadCompletion) -> Void
    ) {
        monitor.requestReload.withLock { $0 = handler }
    }

    /// Applies the tenants and privileges of a configuration that was read again. Calls must not overlap.
    ///
    /// - Returns: the changed keys that take effect only after a restart.
    package func reload(_ configuration: ServerConfiguration) async -> [String] {
        monitor.adopt(configuration.privileges)
        driver.enter { core, effects, _ in
            core.reloadTenants(configuration.core.tenants, into: &effects)
        }
        while driver.enter({ core, _, _ in core.recountWatches() }) {
            try? await Task.sleep(for: .milliseconds(1))
        }
        return monitor.reloadedSettings.withLock { $0.reload(from: configuration) }
    }

    /// Reads the session secrets again, and returns the keys whose secrets differ from those in use.
    package func changedSecretKeys(in configuration: ServerConfiguration) throws(ConfigurationError)
        -> [String]
    {
        guard let current = try SessionSecrets(configuration),
            let used = monitor.configuration.secrets
        else { return [] }
        return current.keys(changedSince: used)
    }
}
