package import AviaryClient
import AviaryConfiguration
import AviaryWire
import Zab

/// Where a command on the server's own machine reaches it.
extension ServerConfiguration {
    package var plainHost: Host? { Self.localHost(clientPortAddress, clientPort) }

    package var secureHost: Host? {
        Self.localHost(encryption.secureClientPortAddress, encryption.secureClientPort)
    }

    package static func localHost(_ address: String?, _ port: Int) -> Host? {
        let name = address.flatMap {
            HostText.isWildcard(canonical: HostText.canonical($0)) ? nil : $0
        }
        return port > 0 ? Host(name: name ?? "localhost", port: port) : nil
    }
}
