import AviaryCore
import AviarySockets
import AviaryTLS
import AviaryWire
import NIOCore
import NIOPosix
import Synchronization
import Zab

/// Tests changed certificates by TLS handshakes with the other members' election ports before the
/// certificates are used. A local check is not enough, because only those members know their
/// current certificates and trust stores.
package struct HandshakeTrial: Sendable {
    let driver: ServerDriver
    let own: ServerID
    let loop: any EventLoop

    private static let limit = TimeAmount.seconds(3)
    /// How long to wait for an alert. In TLS 1.3, a server's rejection of a certificate arrives
    /// after the client's side of the handshake is complete.
    private static let alertTime = TimeAmount.seconds(1)

    /// Tests the new TLS files by a handshake with each other member, blocking the caller. A failed
    /// handshake does not prevent the reload if the member is down, is unreachable with the old
    /// files too, or has a certificate that the new files revoke.
    func checkReload(from old: TLSContext, to new: TLSContext) throws(TLSFileError) {
        let members = driver.state.withLock { $0.core.ensemble?.members } ?? []
        let trials = members.filter { $0.id != own }.compactMap { member in
            member.addresses.first.map { (member.id, $0, handshake(with: $0, using: new)) }
        }
        for (server, address, trial) in trials {
            guard let failure = try? trial.wait(),
                [.issuer, .ownCertificate].contains(failure.cause),
                (try? handshake(with: address, using: old).wait() == nil) == true
            else { continue }
            throw TLSFileError(
                "the new",
                "files would break the next election: server \(server) \(failure); keep both CAs in every trust "
                    + "store until all members use their new certificates")
        }
    }

    private func handshake(
        with address: EnsembleConfiguration.QuorumAddress, using context: TLSContext
    ) -> EventLoopFuture<TLSFailure?> {
        ClientBootstrap(group: loop).connectTimeout(Self.limit).channelInitializer(keptFromChildren)
            .connect(host: address.host, port: address.electionPort).flatMap { channel in
                let outcome = Outcome()
                do {
                    try context.connect(
                        channel, to: address.host, expecting: TLSExpectation(roles: [.server]),
                        within: Self.limit
                    ) { result in
                        if case .failure(let failure) = result { outcome.failure = failure }
                        channel.eventLoop.scheduleTask(in: Self.alertTime) {
                            channel.close(promise: nil)
                        }
                    }
                    try channel.pipeline.syncOperations.addHandler(outcome)
                } catch {
                    channel.close(promise: nil)
                }
                return channel.closeFuture.assumeIsolated().map { outcome.failure }.nonisolated()
            }
    }

    private final class Outcome: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer

        var failure: TLSFailure?

        func errorCaught(context: ChannelHandlerContext, error: any Error) {
            failure = failure ?? TLSFailure(explaining: error)
        }
    }
}
