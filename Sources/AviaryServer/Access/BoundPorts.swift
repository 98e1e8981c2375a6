import AviaryConfiguration
import AviaryCore
import AviaryTLS
import AviaryWire
import NIOCore
import Zab

/// The addresses on which a server listens. They show whether a caller of the admin port could reach
/// a client port too. The Unix socket is left out, because its directory decides who may use it.
package struct BoundPorts: Sendable {
    package enum Port: Sendable {
        case plain, secure, admin
    }

    private var addresses: [Port: [RemoteAddress]] = [:]

    mutating func record(_ sockets: ListeningSockets, of port: Port) {
        addresses[port] = sockets.channels.map { RemoteAddress($0.localAddress) }
    }

    /// Whether a caller that has connected to the address `local` could connect to this port too.
    func isReached(_ port: Port, by remote: RemoteAddress, at local: RemoteAddress) -> Bool {
        addresses[port, default: []].contains { remote.isLoopback || $0.covers(local) }
    }

    /// Why no client port would take the connection of this caller; nil if one would.
    func obstacle(to caller: Caller, _ arrival: Caller.Arrival, _ settings: ServerConfiguration)
        -> String?
    {
        let reached = [Port.plain, .secure].filter {
            isReached($0, by: caller.remote, at: arrival.local)
        }
        if reached.isEmpty { return "No client port listens on \(arrival.local.host)." }
        let required = settings.security.requiredSchemes
        let logins = caller.identities.filter { required.contains($0.scheme) }
        let reliesOnCertificate = !logins.isEmpty && logins.allSatisfy { $0.scheme == "x509" }
        let isAdmitted = reached.contains { port in
            let hasTLS = port == .secure || settings.encryption.statedClientPortUnification == true
            return hasTLS && arrival.hasClientCertificate
                || !reliesOnCertificate && !settings.needsCertificate(on: port)
        }
        return isAdmitted
            ? nil : "Clients of this server need a certificate that its client port accepts."
    }

    /// Whether some caller on another host could be admitted to the admin port as a client.
    func admitOtherHosts(_ settings: ServerConfiguration) -> Bool {
        let required = settings.security.requiredSchemes
        guard
            required.isEmpty || required.contains("ip") || required.contains("sasl")
                || settings.hasRemoteAdminLogin
        else { return false }
        let seesCertificates = settings.adminKeys != nil && settings.admin.needsClientCertificate
        let clients = [Port.plain, .secure].filter {
            seesCertificates || !settings.needsCertificate(on: $0)
        }
        .flatMap(outwardAddresses)
        return outwardAddresses(of: .admin).contains { admin in
            clients.contains { $0.covers(admin) || admin.covers($0) }
        }
    }

    private func outwardAddresses(of port: Port) -> [RemoteAddress] {
        addresses[port, default: []].filter { !$0.isLoopback }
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
