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

    /// Applies the `LiveSettings` of a configuration that was read again. Calls must not overlap.
    package func reload(_ configuration: ServerConfiguration) async -> ServerConfiguration.Reload {
        let members = monitor.read { $0.ensemble }
        let result = monitor.reloadedSettings.withLock {
            $0.reload(from: configuration, members: members)
        }
        monitor.adoptCurrentSettings()
        while monitor.read({ $0.isRecountingWatches }), !driver.isStopped {
            try? await Task.sleep(for: .milliseconds(1))
        }
        return result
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
