import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviaryWire
import Zab

extension ServerConfiguration {
    /// Adopts the membership that was stored with the data, including the client addresses in this
    /// server's `server.N` line.
    mutating func adopt(_ membership: StoredMembership?) {
        guard let membership else { return }
        let before = ensemble?.member(core.server)
        listedEnsemble = ensemble
        ensemble = membership.committed
        proposedEnsemble = membership.proposed
        let own = membership.committed.member(core.server)
        if let client = own?.clientAddress, client != before?.clientAddress {
            clientPort = client.port
            if !HostText.isWildcard(canonical: client.host) { clientPortAddress = client.host }
        }
        if let secure = own?.secureClientAddress, secure != before?.secureClientAddress,
            encryption.clients.keyStoreLocation != nil
        {
            encryption.secureClientPort = secure.port
            if !HostText.isWildcard(canonical: secure.host) {
                encryption.secureClientPortAddress = secure.host
            }
        }
    }
}
