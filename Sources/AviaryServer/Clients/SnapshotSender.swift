import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviaryWire
import NIOCore

/// Answers the word `snap` on a TLS client port, for `aviary backup`: the line `snapshot ZXID`, and then a
/// snapshot file of the tree at that transaction. Any other first line is the reason for a refusal.
///
/// A snapshot is sent only to a client with the superuser's certificate, since that identity can
/// read every node anyway. The sender is confined to the connection's event loop.
final class SnapshotSender {
    static let word = "snap"

    private static let pieceByteCount = 64 << 10
    private static let stallLimit = TimeAmount.seconds(60)

    private var content: SnapshotContent
    private let channel: any Channel
    private let words: FourLetterWords

    private init(_ content: SnapshotContent, to channel: any Channel, _ words: FourLetterWords) {
        self.content = content
        self.channel = channel
        self.words = words
    }

    /// Frees the transfer's slot now instead of when the channel has closed, because TLS may wait
    /// several seconds for the peer's close_notify.
    deinit { words.monitor.feed.release(.snapshot) }

    /// - Returns: the refusal message; nil if the transfer has started. The channel is closed when
    ///   the transfer ends.
    static func start(
        on channel: any Channel, certificate: ByteString?, _ words: FourLetterWords
    ) -> String? {
        let monitor = words.monitor
        let identities = monitor.read { core in
            certificate.map { core.identities(ofCertificate: $0) } ?? []
        }
        let caller = Caller(remote: RemoteAddress(channel.remoteAddress), identities: identities)
        guard identities.contains(where: { $0.scheme == "super" }) else {
            monitor.audit(.snapshot, by: caller, isSuccess: false)
            return
                "a backup needs TLS and the certificate that X509AuthenticationProvider.superUser names\n"
        }
        guard monitor.settings.admin.servesBackups else {
            monitor.audit(.snapshot, by: caller, isSuccess: false)
            return
                "network backups are disabled; set networkBackup.enabled=true, which overrides admin.snapshot.enabled\n"
        }
        let snapshot = monitor.read { $0.servesClients && !$0.isReadOnly ? $0.tree.snapshot : nil }
        guard let snapshot else { return "this server has no quorum\n" }
        guard monitor.feed.take(.snapshot) else {
            return
                "\(ChangeFeed.Slot.snapshot.limit) backups are already running; try again later\n"
        }
        monitor.audit(.snapshot, by: caller, isSuccess: true)
        channel.write(ByteBuffer(string: "snapshot \(snapshot.zxid)\n"), promise: nil)
        SnapshotSender(SnapshotContent(snapshot), to: channel, words).sendNext()
        return nil
    }

    private func sendNext() {
        var piece = ByteBuffer()
        piece.reserveCapacity(Self.pieceByteCount + 4096)
        let hasMore = content.writeNext(to: &piece, atLeast: Self.pieceByteCount)
        let loop = channel.eventLoop.assumeIsolated()
        let stall = loop.scheduleTask(in: Self.stallLimit) { self.channel.close(promise: nil) }
        channel.writeAndFlush(piece).assumeIsolated().whenComplete { result in
            stall.cancel()
            guard hasMore, case .success = result else { return self.channel.close(promise: nil) }
            self.channel.eventLoop.yield(then: self.sendNext)
        }
    }
}
