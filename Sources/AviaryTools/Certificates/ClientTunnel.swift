import AviaryClient
import AviaryTLS
import AviaryWire

/// A stunnel configuration that presents a client's certificate for a program that has no TLS.
struct ClientTunnel {
    let client: String
    /// The connect string.
    let servers: String

    /// Away from the ports of a server on the same machine.
    private static let firstPort = 12181

    /// The part of the folder's README.
    var manual: String {
        let hosts = (try? ConnectString(servers).hosts) ?? []
        let addresses = hosts.indices.map { "127.0.0.1:\(Self.firstPort + $0)" }
        let sections = zip(hosts, addresses).enumerated().map { index, route in
            section(index + 1, from: route.1, to: route.0)
        }
        return """
            Save these lines as `stunnel.conf` in this folder, and run `stunnel stunnel.conf` there, on the client's machine:

                foreground = yes
            \(sections.joined())
            The client's servers are then `\(addresses.joined(separator: ","))`, with the chroot above, if there is one.
            Every process on that machine can use these ports to act as `\(client)`.
            """
    }

    private func section(_ number: Int, from address: String, to host: Host) -> String {
        let check = IPText.bytes(of: host.name) == nil ? "checkHost" : "checkIP"

        // stunnel takes an IPv6 address without brackets.
        let lines = [
            "[server\(number)]", "client = yes", "accept = \(address)",
            "connect = \(host.name):\(host.port)", "delay = yes", "cert = \(client).pem",
            "CAfile = \(SecuredEnsemble.clientTrustFile)", "verifyChain = yes",
            "\(check) = \(host.name)",
        ]
        return "\n" + lines.map { "    \($0)\n" }.joined()
    }
}
