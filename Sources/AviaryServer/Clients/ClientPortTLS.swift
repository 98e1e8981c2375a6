import AviaryConfiguration
import AviaryCore
import AviarySockets
import AviaryTLS
import Logging
import NIOCore
import NIOPosix

/// TLS for client connections.
struct ClientPortTLS: Sendable {
    let context: TLSContext
    let handshakeLimit: Int
    let handshakeTime: TimeAmount
    private let checksAddress: Bool
    private let allowsReverseLookup: Bool
    /// The plaintext endpoint to suggest to health checks that connect without TLS; nil if there is
    /// no such endpoint.
    private let plainEndpoint: PeerAddress.Endpoint?

    /// Source: NettyServerCnxnFactory, ZooKeeper 3.9.5, which closes a client that does not
    /// complete its handshake.
    private static let handshakeTime = TimeAmount.seconds(10)

    /// Reads the files that the configuration names. Nil if clients do not use TLS.
    init?(_ configuration: ServerConfiguration, _ logger: Logger) throws(LaunchError) {
        guard configuration.encryption.isUsedByClients else { return nil }
        let plainPort = configuration.clientPort
        plainEndpoint = plainPort >= 0 ? configuration.clientEndpoint(port: plainPort) : nil
        handshakeLimit = configuration.encryption.outstandingHandshakeLimit
        handshakeTime = Self.handshakeTime
        checksAddress = configuration.encryption.clients.clientHostnameVerification
        allowsReverseLookup = configuration.encryption.clients.allowReverseDnsLookup
        context = try TLSContext(configuration, .clients, as: [.server], logger)
    }

    /// The requirements on the certificate of this connection's client.
    ///
    /// Deviation: Apache checks the certificate against one of the server's own names.
    func expectation(of channel: any Channel) -> TLSExpectation {
        var expectation = TLSExpectation(roles: [.client])
        guard checksAddress, let address = channel.remoteAddress, address.ipAddress != nil
        else { return expectation }
        expectation.names = ["\(RemoteAddress(address).host)"]
        guard allowsReverseLookup else { return expectation }
        expectation.otherNames = {
            NIOThreadPool.singleton.runIfActive(eventLoop: channel.eventLoop) {
                [address.reverseName].compactMap { $0 }
            }
        }
        return expectation
    }

    /// Adds the server's certificate or protocols to a failure, for comparison with the client's
    /// settings.
    func explained(_ failure: TLSFailure) -> TLSFailure {
        let settings = context.settings
        switch failure.cause {
        case .ownCertificate:
            guard let own = context.certificate, let file = settings.keyStore?.path else { break }
            return TLSFailure(
                "\(failure); \(file) is for \(own.hosts.hostList), issued by \(own.issuer), and expires "
                    + "\(own.lastDay)", cause: failure.cause)
        case .nothingInCommon:
            let versions = settings.versions.sorted().map(\.rawValue).joined(separator: ",")
            return TLSFailure(
                "\(failure); ssl.enabledProtocols has \(versions)", cause: failure.cause)
        default: break
        }
        return failure
    }

    /// Rejects a plaintext client on a TLS-only port.
    ///
    /// - Returns: false, so that the received bytes are not passed to the next handler.
    func refuse(_ byte: UInt8, on channel: any Channel, _ driver: ServerDriver) -> Bool {
        let remote = RemoteAddress(channel.remoteAddress)
        let port = channel.localAddress?.port ?? 0
        driver.countFailedHandshake()

        // A four letter word starts with a letter, whereas a ZooKeeper handshake starts with the
        // high byte of a small frame length.
        guard byte >= UInt8(ascii: " ") else {
            driver.report(
                "plain client", of: remote,
                "\(remote.host) speaks plain ZooKeeper to secureClientPort \(port); a Java client needs "
                    + "zookeeper.client.secure=true and zookeeper.clientCnxnSocket="
                    + "org.apache.zookeeper.ClientCnxnSocketNetty")
            channel.close(promise: nil)
            return false
        }
        let other =
            plainEndpoint.map { "; health checks without a certificate can use \($0)" } ?? ""
        let answer = ByteBuffer(string: "this port speaks TLS\(other)\n")
        channel.writeAndFlush(answer).whenComplete { _ in channel.close(promise: nil) }
        return false
    }
}
