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
    private var acknowledgedBytes = 0

    mutating func wrote(_ bytes: ByteBuffer) {
        writtenBytes += bytes.readableBytes
        if bytes.readableBytes > 0 { lastBytes = bytes.readableBytes }
    }

    /// The channel's unsent bytes, and whether the client has acknowledged any since the last call.
    mutating func measure(_ channel: any Channel) -> BacklogReport {
        var report = BacklogReport()
        report.unsentBytes = (try? channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0
        // TLS adds bytes that `writtenBytes` omits, so this value is inexact, and is used only to
        // detect a change.
        let acknowledged = writtenBytes - report.unsentBytes - channel.unacknowledgedByteCount
        report.hasProgressed = acknowledged != acknowledgedBytes
        acknowledgedBytes = acknowledged
        if report.unsentBytes > 0 { report.unsentBytes = max(report.unsentBytes, lastBytes) }
        return report
    }
}
