import AviaryCore
import AviarySockets
import NIOCore

/// Detects whether a client is reading. Writability is too coarse for that: on a slow link the
/// kernel's buffer takes many seconds to drain far enough.
struct SendProgress {
    /// The bytes written to the channel so far.
    private var writtenBytes = 0
    /// The size of the last write, whose buffer stays allocated until all of it is sent.
    private var lastBytes = 0
    private var lastAcknowledged = 0
    /// Nil without TLS.
    var encryption: PlaintextHandler?

    private var unencryptedBytes: Int { encryption?.queuedBytes ?? 0 }

    mutating func wrote(_ bytes: ByteBuffer) {
        writtenBytes += bytes.readableBytes
        if bytes.readableBytes > 0 { lastBytes = bytes.readableBytes }
    }

    /// The channel's unsent bytes, and whether the client has acknowledged any since the last call.
    mutating func measure(_ channel: any Channel) -> BacklogReport {
        let acknowledged = acknowledgedBytes(on: channel)
        let buffered = Self.bufferedBytes(of: channel)
        let held =
            unencryptedBytes > 0
            ? buffered + max(unencryptedBytes, lastBytes) : max(buffered, lastBytes)
        return BacklogReport(
            unsentBytes: channel.isWritable ? 0 : held,
            hasProgressed: exchange(&lastAcknowledged, with: acknowledged) != acknowledged)
    }

    /// TLS adds bytes that `writtenBytes` omits, so this value only serves to detect a change.
    func acknowledgedBytes(on channel: any Channel) -> Int {
        writtenBytes - unencryptedBytes - Self.bufferedBytes(of: channel)
            - channel.unacknowledgedByteCount
    }

    static func bufferedBytes(of channel: any Channel) -> Int {
        (try? channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0
    }
}
