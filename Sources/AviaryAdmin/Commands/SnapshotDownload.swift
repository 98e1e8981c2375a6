import AviaryStorage
import NIOCore
import NIOHTTP1

/// Sends a snapshot as fast as the other side takes it. It lives on the connection's loop.
final class SnapshotDownload {
    private static let pieceByteCount = 64 << 10

    private var content: SnapshotContent
    private let channel: any Channel

    init(_ content: SnapshotContent, to channel: any Channel) {
        self.content = content
        self.channel = channel
    }

    /// Sends the next piece, and the others after it. With the last one the connection ends.
    func goOn() {
        var piece = ByteBuffer()
        piece.reserveCapacity(Self.pieceByteCount + 4096)
        let isMore = content.writeNext(to: &piece, atLeast: Self.pieceByteCount)
        let written = channel.writeAndFlush(HTTPServerResponsePart.body(.byteBuffer(piece)))
        guard isMore else {
            let channel = channel
            return channel.writeAndFlush(HTTPServerResponsePart.end(nil)).whenComplete { _ in
                channel.close(promise: nil)
            }
        }
        written.assumeIsolated().whenSuccess {
            // The other connections have their turn first. A task for now would run before their sockets are looked at.
            self.channel.eventLoop.assumeIsolated().scheduleTask(in: .microseconds(20)) {
                self.goOn()
            }
        }
    }
}
