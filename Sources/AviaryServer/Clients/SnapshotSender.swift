import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviaryWire
import NIOCore

/// Answers the word `snap` on a client port, for `aviary backup`: the line `snapshot ZXID`, and then a
/// snapshot file of the tree at that transaction. Any other first line is the reason for a refusal.
///
/// The sender is confined to the connection's event loop.
final class SnapshotSender {
    private static let pieceByteCount = 64 << 10

    private var content: SnapshotContent
    private let channel: any Channel
    private let caller: Caller
    private let monitor: Monitor

    private init(
        _ content: SnapshotContent, to channel: any Channel, _ caller: Caller, _ monitor: Monitor
    ) {
        self.content = content
        self.channel = channel
        self.caller = caller
        self.monitor = monitor
    }

    /// Frees the transfer's slot now instead of when the channel has closed, because TLS may wait
    /// several seconds for the peer's close_notify.
    deinit { monitor.feed.release(.snapshot) }

    /// - Returns: the refusal message; nil if the transfer has started. The channel is closed when
    ///   the transfer ends.
    static func start(_ request: WordRequest, _ monitor: Monitor) -> String? {
        let channel = request.channel
        let caller: Caller
        do {
            caller = try request.authorizedCaller(monitor, auditing: .snapshot)
        } catch {
            return "\(error.message)\n"
        }
        let snapshot = monitor.read { $0.servesClients && !$0.isReadOnly ? $0.tree.snapshot : nil }
        guard let snapshot else { return "this server has no quorum\n" }
        guard monitor.feed.take(.snapshot) else {
            return
                "\(ChangeFeed.Slot.snapshot.limit) backups are already running; try again later\n"
        }
        monitor.audit(.snapshot, by: caller, isSuccess: true)
        channel.write(ByteBuffer(string: "snapshot \(snapshot.zxid)\n"), promise: nil)
        let content = SnapshotContent(monitor.lease(snapshot, to: channel))
        SnapshotSender(content, to: channel, caller, monitor).sendNext()
        return nil
    }

    private func sendNext() {
        guard monitor.permits(.backUp, by: caller) else { return channel.close(promise: nil) }
        var piece = ByteBuffer()
        piece.reserveCapacity(Self.pieceByteCount + 4096)
        let hasMore = content.writeNext(to: &piece, atLeast: Self.pieceByteCount)
        monitor.loadRecorder.count(
            streamedBytes: piece.readableBytes, operation: "backup", path: .root, to: caller)
        monitor.droppingIfStalled(channel.writeAndFlush(piece), on: channel).assumeIsolated()
            .whenComplete { result in
                guard hasMore, case .success = result else {
                    return self.channel.close(promise: nil)
                }
                self.channel.eventLoop.yield(then: self.sendNext)
            }
    }
}
