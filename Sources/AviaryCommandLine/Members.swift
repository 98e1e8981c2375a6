package import AviaryWire
package import Zab

extension [ServerID] {
    package var listed: String { map(\.description).joined(separator: ", ") }
}

extension ServerID: Encodable {
    package func encode(to encoder: any Encoder) throws { try rawValue.encode(to: encoder) }
}

extension EnsembleConfiguration.Member {
    package func with(isObserver: Bool) -> EnsembleConfiguration.Member {
        EnsembleConfiguration.Member(
            id: id, addresses: addresses, isObserver: isObserver, clientAddress: clientAddress,
            secureClientAddress: secureClientAddress)
    }

    package func with(
        clientAddress: EnsembleConfiguration.ClientAddress?
    ) -> EnsembleConfiguration.Member {
        EnsembleConfiguration.Member(
            id: id, addresses: addresses, isObserver: isObserver, clientAddress: clientAddress,
            secureClientAddress: secureClientAddress)
    }
}

extension EnsembleConfiguration {
    package var ids: [ServerID] { members.map(\.id) }
}
