import AviarySockets
package import NIOCore

extension Channel {
    /// Calls `giveUp` if the peer acknowledges no byte for `limit` while `write` is pending. Call on the
    /// event loop.
    ///
    /// The write's own duration says little: it waits until megabytes of socket buffers have drained.
    package func watchForStall(
        of write: EventLoopFuture<Void>, limit: TimeAmount, giveUp: @escaping @Sendable () -> Void
    ) -> EventLoopFuture<Void> {
        let checkCount: Int64 = 12
        let interval = TimeAmount.nanoseconds(limit.nanoseconds / checkCount)
        let last = NIOLoopBoundBox((byteCount: Int?.none, checks: Int64(0)), eventLoop: eventLoop)
        let watch = eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in
            let byteCount = self.undeliveredByteCount
            last.value = (byteCount, byteCount == last.value.byteCount ? last.value.checks + 1 : 0)
            if last.value.checks == checkCount { giveUp() }
        }
        return write.always { _ in watch.cancel() }
    }
}
