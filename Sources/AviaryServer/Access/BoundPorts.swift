import AviaryConfiguration
import AviaryCore
import AviaryTLS
import AviaryWire
import NIOCore
import Zab

/// The addresses on which a server listens for clients. The Unix socket is left out, because its
/// directory decides who may use it.
struct BoundPorts: Sendable {
    enum Port: Sendable {
        case plain, secure
    }

    private var addresses: [Port: [RemoteAddress]] = [:]

    mutating func record(_ sockets: ListeningSockets, of port: Port) {
        addresses[port] = sockets.channels.map { RemoteAddress($0.localAddress) }
    }

    /// Whether a caller that has connected to the address `local` could connect to this port too.
    func isReached(_ port: Port, by remote: RemoteAddress, at local: RemoteAddress) -> Bool {
        addresses[port, default: []].contains { remote.isLoopback || $0.covers(local) }
    }

    /// Why no client port would take the connection of this caller on loopback; nil if one would.
    func obstacle(
        toLocal caller: Caller, _ arrival: Caller.Arrival, _ settings: ServerConfiguration
    )
        -> String?
    {
        let open = [Port.plain, .secure].filter { addresses[$0]?.isEmpty == false }
        if open.isEmpty { return "No client port is open." }

        let required = settings.security.requiredSchemes
        let logins = caller.identities.filter { required.contains($0.scheme) }
        let reliesOnCertificate = !logins.isEmpty && logins.allSatisfy { $0.scheme == "x509" }
        let isAdmitted = open.contains { port in
            let hasTLS = port == .secure || settings.encryption.statedClientPortUnification == true
            return hasTLS && arrival.hasClientCertificate
                || !reliesOnCertificate && !settings.needsCertificate(on: port)
        }
        return isAdmitted
            ? nil : "Clients of this server need a certificate that its client port accepts."
    }
}

extension RemoteAddress {
    /// All wildcard sockets of a server have the same address families.
    fileprivate func covers(_ other: RemoteAddress) -> Bool {
        host == other.host || HostText.isWildcard(canonical: HostText.canonical("\(host)"))
    }
}

extension ServerConfiguration {
    fileprivate func needsCertificate(on port: BoundPorts.Port) -> Bool {
        let policy = TLSSettings.ClientCertificate(
            rawValue: encryption.clients.clientAuth.lowercased())
        return port == .secure && (policy ?? .need) == .need
    }
}
