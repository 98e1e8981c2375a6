import AviaryWire
import DequeModule
package import NIOCore

/// How a request takes part in the `SendWindow`.
package enum Pacing: Hashable, Sendable {
    case ordinary
    /// The reply will have about this many bytes.
    case expecting(replyBytes: Int)
    /// The request confirms a lock, and overtakes all queued requests.
    case urgent
}

/// How much of the oldest unanswered request has reached the server's machine.
struct UploadProgress: Sendable {
    var deliveredBytes = 0
    var measuredAt = NIODeadline.distantPast
    var advancedAt = NIODeadline.distantPast
}

/// Keeps a session's own traffic from delaying the confirmation of its locks.
extension ClientSession {
    /// The queueing delay that the window allows. Requests must not time out because of it.
    var windowAllowance: TimeAmount {
        guard let timeout = settings.configuration.requestTimeout else {
            return timers.queueingDelay
        }
        return min(timers.queueingDelay, .nanoseconds(TimeAmount(timeout).nanoseconds / 4))
    }

    /// A confirmation waits for room too. It proves the session alive as of its send time, so
    /// sending it behind a long transfer would only make it older on arrival.
    func hasRoom(for request: Queued) -> Bool {
        let waits = request.pacing == .urgent || request.operation.mayHaveLargeReply
        return window.hasRoom(waitsForUnsized: waits, isHolding: isHolding)
    }

    /// Sends queued requests while the window has room.
    mutating func sendQueued(at now: NIODeadline) {
        while phase == .connected, let next = queuedUrgent.first ?? queued.first,
            closeDeadline != nil || hasRoom(for: next)
        {
            while let request = queuedUrgent.popFirst() { send(request, at: now) }
            guard let request = queued.popFirst() else { return }
            queuedBytes -= request.operation.byteCount
            send(request, at: now)
        }
    }

    var hasQueuedRequests: Bool { !queued.isEmpty || !queuedUrgent.isEmpty }

    // MARK: Uploads

    /// Pings ahead of a large request on an idle connection, so that the upload gets the whole read
    /// timeout.
    mutating func prepareUpload(of operation: Operation, at now: NIODeadline) {
        guard sent.isEmpty, now - lastHeard > uploadSampleInterval,
            operation.byteCount >= SendWindow.initial.requestBytes
        else { return }
        ping(at: now)
    }

    private var uploadSampleInterval: TimeAmount {
        .nanoseconds(timers.queueingDelay.nanoseconds / 4)
    }

    /// Whether the oldest unanswered request is large enough to take noticeable time to send.
    var isUploading: Bool { sent.first?.byteCount ?? 0 >= 4096 }

    /// When the driver should call `measureUpload` next; nil if the result would not matter.
    package var uploadDeadline: NIODeadline? {
        guard let urgentSince, isUploading, upload.deliveredBytes < sent[0].byteCount else {
            return nil
        }
        return max(urgentSince, upload.measuredAt + uploadSampleInterval)
    }

    /// Counts progress with the oldest request as a sign of life: a server cannot answer a request
    /// that is still arriving. Later requests do not count, because the kernel of a frozen server
    /// acknowledges them too.
    ///
    /// - Parameter undeliveredBytes: the bytes taken from the outbox that the server's machine has
    ///   not acknowledged.
    package mutating func measureUpload(undeliveredBytes: Int, at now: NIODeadline) {
        guard let oldest = sent.first else { return }
        let written = sent.reduce(0) { $0 + MemoryLayout<Int32>.size + $1.byteCount }
        let delivered = min(oldest.byteCount, written - outbox.readableBytes - undeliveredBytes)
        if delivered > upload.deliveredBytes {
            (upload.deliveredBytes, upload.advancedAt) = (delivered, now)
        }
    }
}
