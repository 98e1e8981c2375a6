import AviaryServer
import AviaryStorage
import NIOCore
import NIOHTTP1

/// Streams a snapshot with back-pressure. Confined to the connection's event loop.
final class SnapshotDownload {
    private static let pieceByteCount = 64 << 10

    private var content: SnapshotContent
    private let channel: any Channel
    private let stallLimit: TimeAmount
    private let monitor: Monitor

    init(
        _ content: SnapshotContent, to channel: any Channel, stallLimit: TimeAmount,
        _ monitor: Monitor
    ) {
        self.stallLimit = stallLimit
        self.monitor = monitor
        self.content = content
        self.channel = channel
    }

    /// Sends the next chunk and schedules the rest. Closes the connection after the last chunk.
    func sendNext() {
        var piece = ByteBuffer()
        piece.reserveCapacity(Self.pieceByteCount + 4096)
        let isMore = content.writeNext(to: &piece, atLeast: Self.pieceByteCount)
        let written = monitor.droppingIfStalled(
            channel.writeAndFlush(HTTPServerResponsePart.body(.byteBuffer(piece))), on: channel,
            limit: stallLimit)
        guard isMore else {
            let channel = channel
            return channel.writeAndFlush(HTTPServerResponsePart.end(nil)).whenComplete { _ in
                channel.close(promise: nil)
            }
        }
        written.assumeIsolated().whenSuccess { self.channel.eventLoop.yield(then: self.sendNext) }
    }
}
