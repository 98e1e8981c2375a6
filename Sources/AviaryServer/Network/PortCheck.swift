package import AviaryConfiguration
import AviaryCore
import AviarySockets
import AviarySystem
import AviaryWire
import NIOCore
import Zab

/// Predicts whether a server could bind its ports, without binding any. Blocks while it resolves names.
package struct PortCheck {
    private struct Listener {
        let key: String
        let endpoint: PeerAddress.Endpoint
        /// Whether a server stops if it cannot bind this.
        let isRequired: Bool
        let addresses: [SocketAddress]

        var isWildcard: Bool { addresses.contains(where: \.isWildcard) }

        func collides(with other: Listener) -> Bool {
            key != other.key && endpoint.port > 0 && endpoint.port == other.endpoint.port
                && (isWildcard || other.isWildcard || endpoint == other.endpoint
                    || addresses.contains(where: other.addresses.contains))
        }
    }

    private static let privilegedPorts = 1..<1024
    private let configuration: ServerConfiguration
    /// In the order in which a server binds them.
    private var listeners: [Listener] = []

    package init(_ configuration: ServerConfiguration) {
        self.configuration = configuration
        for own in configuration.ensemble?.member(configuration.core.server)?.addresses ?? [] {
            let host = configuration.links.listensOnAllAddresses ? "::" : own.host
            add("the election port", host, own.electionPort)
            add("the quorum port", host, own.quorumPort)
        }
        add(
            "secureClientPort", configuration.secureClientEndpoint.host,
            configuration.encryption.secureClientPort)
        add("clientPort", configuration.clientPortAddress ?? "::", configuration.clientPort)
        let admin = configuration.admin
        if admin.isEnabled {
            add(
                "admin.serverPort", admin.address ?? "127.0.0.1",
                admin.port ?? AdminConfiguration.defaultPort,
                isRequired: admin.isPortRequired)
        }
        for port in Set([admin.metricsPort, admin.metricsSecurePort]).sorted()
        where admin.servesMetricsApart {
            add("the metrics port", admin.metricsHost, port)
        }
        if configuration.ensemble != nil, configuration.links.observerMasterPort > 0 {
            add(
                "observerMasterPort", "::", configuration.links.observerMasterPort,
                isRequired: false)
        }
    }

    private mutating func add(_ key: String, _ host: String, _ port: Int, isRequired: Bool = true) {
        guard port >= 0 else { return }
        let endpoint = PeerAddress.Endpoint(host, port)
        let addresses = (try? SocketAddress.all(ofHost: endpoint.host, port: port)) ?? []
        listeners.append(
            Listener(key: key, endpoint: endpoint, isRequired: isRequired, addresses: addresses))
    }

    package func run(into findings: inout StartupFindings) {
        let local = (try? System.enumerateDevices())?.compactMap(\.address?.ipAddress)
        for (index, listener) in listeners.enumerated() {
            let place = "\(listener.endpoint)"
            if let problem = contradiction(of: listener, after: listeners[..<index]) {
                guard listener.isRequired else {
                    findings.advise(
                        on: listener.key, of: configuration, "\(place) will stay closed: \(problem)"
                    )
                    continue
                }
                findings.failures.append(
                    LaunchError(
                        message: "cannot bind \(listener.key) \(place): \(problem)", exitCode: 1))
            } else if let local, !listener.isWildcard,
                !listener.addresses.compactMap(\.ipAddress).contains(where: {
                    local.contains($0) || $0.hasPrefix("127.")
                })
            {
                findings.advise(
                    on: listener.key, of: configuration,
                    "\(place) is not an address of this machine, so a server could not bind it here"
                )
            } else if Self.privilegedPorts.contains(listener.endpoint.port), OwnProcess.userID != 0
            {
                findings.advise(
                    on: listener.key, of: configuration,
                    "\(place) usually needs CAP_NET_BIND_SERVICE")
            }
        }
    }

    private func contradiction(of listener: Listener, after earlier: ArraySlice<Listener>)
        -> String?
    {
        if let other = earlier.first(where: listener.collides) {
            return "\(other.key) has the same port; give each its own"
        }
        let isOnlyIPv6 = listeners.filter { $0.key == listener.key }
            .allSatisfy { !$0.isWildcard && $0.endpoint.host.contains(":") }
        guard isOnlyIPv6, configuration.listensOnIPv4Only else { return nil }
        return "it is an IPv6 address, and listenOnIPv4Only=true; change one of them"
    }
}
