import AviaryConfiguration
import AviaryCore
import AviarySockets
import AviaryTLS
import Logging
import NIOCore
import NIOPosix

/// How clients' connections are encrypted.
struct ClientPortTLS: Sendable {
    let context: TLSContext
    let handshakeLimit: Int
    let handshakeTime: TimeAmount
    private let checksAddress: Bool
    private let allowsReverseLookup: Bool
    /// Where checks that do not speak TLS can go; nil: nowhere.
    private let plainEndpoint: PeerAddress.Endpoint?

    /// Source: NettyServerCnxnFactory, ZooKeeper 3.9.5, which closes a client that does not finish.
    private static let handshakeTime = TimeAmount.seconds(10)

    /// Reads the files that the configuration names. Nil: clients connect without TLS only.
    init?(_ configuration: ServerConfiguration, _ logger: Logger) throws(LaunchError) {
        guard configuration.encryption.isUsedByClients else { return nil }
        let own = configuration.clientPort >= 0 && !configuration.encryption.clientPortUnification
        plainEndpoint = own ? configuration.clientEndpoint(port: configuration.clientPort) : nil
        handshakeLimit = configuration.encryption.outstandingHandshakeLimit
        handshakeTime = Self.handshakeTime
        checksAddress = configuration.encryption.clients.clientHostnameVerification
        allowsReverseLookup = configuration.encryption.clients.allowReverseDnsLookup
        context = try TLSContext(configuration, .clients, as: [.server], logger)
    }

    /// What a client's certificate must be, whose connection this is.
    ///
    /// Deviation: Apache compares it with a name of the server's own.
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

    /// Adds what there is to compare with a client's settings.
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

    /// Somebody speaks to a port for TLS without it.
    ///
    /// - Returns: false, as there is nothing to pass on.
    func refuse(_ byte: UInt8, on channel: any Channel, _ host: Host) -> Bool {
        let remote = RemoteAddress(channel.remoteAddress)
        let port = channel.localAddress?.port ?? 0
        // A word begins with a letter, a client with the length of a short message.
        guard byte >= UInt8(ascii: " ") else {
            host.report(
                "plain client", of: remote,
                "\(remote.host) speaks plain ZooKeeper to secureClientPort \(port); a Java client needs "
                    + "zookeeper.client.secure=true and zookeeper.clientCnxnSocket="
                    + "org.apache.zookeeper.ClientCnxnSocketNetty")
            channel.close(promise: nil)
            return false
        }
        let other = plainEndpoint.map { "; a check without a certificate asks \($0)" } ?? ""
        let answer = ByteBuffer(string: "this port speaks TLS\(other)\n")
        channel.writeAndFlush(answer).whenComplete { _ in channel.close(promise: nil) }
        return false
    }
}
