package import AviaryClient
package import AviaryConfiguration
package import AviaryWire

extension ZooKeeper {
    /// The ensemble's settings, and the stat of their node. An ensemble that never had any lacks the node.
    package func storedSettings()
        async throws(ClientError) -> (settings: EnsembleSettings, stat: Stat?)
    {
        try await sync()
        do {
            let node = try await getData(EnsembleSettings.path)
            return (EnsembleSettings(stored: node.data), node.stat)
        } catch {
            guard error.refusal == .noNode else { throw error }
            return (EnsembleSettings(), nil)
        }
    }
}
