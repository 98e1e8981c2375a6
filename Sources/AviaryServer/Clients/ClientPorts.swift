package import AviaryConfiguration
import Logging
import NIOCore
import NIOPosix
import Zab

/// The configured client endpoints: the plaintext port, the TLS port and the Unix socket.
struct ClientPorts: Sendable {
    let plain: ClientPort?
    let secure: ClientPort?
    private let configuration: ServerConfiguration
    private let listener: ClientListener
    private let logger: Logger

    init(
        _ configuration: ServerConfiguration, _ tls: ClientPortTLS?,
        _ driver: ServerDriver, _ words: FourLetterWords,
        _ logger: Logger
    ) {
        self.configuration = configuration
        self.logger = logger
        let loop = driver.mainLoop
        let listener = { (encryption: ClientListener.Encryption) in
            ClientListener(configuration, driver, words, encryption: encryption)
        }
        let port = {
            (
                kind: BoundPorts.Port, endpoint: PeerAddress.Endpoint,
                encryption: ClientListener.Encryption
            ) in
            let listener = listener(encryption)
            return ClientPort(endpoint, logger: logger) { endpoint in
                loop.flatSubmit {
                    // Accepted sockets inherit this option from the listening socket.
                    let bootstrap = listener.bootstrap
                        .serverChannelOption(.tcpOption(.tcp_nodelay), value: 1)
                    return ListeningSockets.open(
                        [endpoint], onlyIPv4: configuration.listensOnIPv4Only, with: bootstrap,
                        on: loop)
                }.map { sockets in
                    words.monitor.record(sockets, of: kind)
                    return sockets
                }
            }
        }
        self.listener = listener(.none)
        let encryption = configuration.encryption
        let address = configuration.clientPortAddress ?? "::"
        if configuration.clientPort >= 0 {
            let isBoth = encryption.clientPortUnification
            plain = port(
                .plain, PeerAddress.Endpoint(address, configuration.clientPort),
                tls.map { isBoth ? .optional($0) : .none } ?? .none)
        } else {
            plain = nil
        }
        if let tls, encryption.secureClientPort >= 0 {
            secure = port(.secure, configuration.secureClientEndpoint, .required(tls))
        } else {
            secure = nil
        }
    }

    /// - Returns: the Unix socket, if one is configured.
    func open() async throws(LaunchError) -> ClientSocket? {
        var socket: ClientSocket?
        if let path = configuration.clientSocket {
            do {
                socket = try await ClientSocket(path, with: listener.bootstrap)
            } catch {
                throw LaunchError(
                    message: "cannot bind \(path): \(plainText(of: error)); create its "
                        + "directory, or set another clientSocket", exitCode: 1)
            }
        }
        // Open the plaintext port last: scripts wait until it is open, and then assume that the TLS
        // port is open too.
        try await open(secure, "secureClientPort", configuration.secureClientEndpoint)
        try await open(
            plain, "clientPort", configuration.clientEndpoint(port: configuration.clientPort))
        return socket
    }

    private func open(
        _ port: ClientPort?, _ key: String, _ place: PeerAddress.Endpoint
    ) async throws(LaunchError) {
        do {
            try await port?.open()
        } catch {
            let failure = error as? ListeningSockets.Failure
            let advice = failure?.advice(
                port: "set another \(key)",
                address: "set \(key)Address to an address of this machine, or leave it out")
            throw LaunchError(
                message: "cannot bind \(place): \(plainText(of: error))"
                    + (advice.map { "; \($0)" } ?? ""), exitCode: 1)
        }
    }

    /// Applies a change to this server's `server.N` line. A port that the line no longer names
    /// stays open.
    func move(from old: EnsembleConfiguration.Member?, to new: EnsembleConfiguration.Member) {
        for (port, before, after) in [
            (plain, old?.clientAddress, new.clientAddress),
            (secure, old?.secureClientAddress, new.secureClientAddress),
        ] {
            guard let after, after != before else { continue }
            if let port {
                port.move(to: after)
            } else {
                logger.warning(
                    "this server's line has a new client port, which opens at the next start; TLS needs ssl.keyStore.location",
                    metadata: ["address": "\(after.text)"])
            }
        }
    }

    func close() async {
        await plain?.close()
        await secure?.close()
    }
}

extension ServerConfiguration {
    /// The endpoint for TLS clients.
    package var secureClientEndpoint: PeerAddress.Endpoint {
        PeerAddress.Endpoint(
            encryption.secureClientPortAddress?.withoutBrackets ?? "::", encryption.secureClientPort
        )
    }
}
