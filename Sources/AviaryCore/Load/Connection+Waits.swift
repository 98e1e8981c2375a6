import AviaryWire
import DequeModule
import NIOCore

/// Times a connection's requests in batches. All times are lower bounds, in monotonic milliseconds.
struct WaitClock: Sendable {
    /// The finished pauses of the batch at the front of the input, and the bytes left of it.
    var queued = Waits()
    var queuedBytes = 0
    /// The pauses of the requests that were admitted at `admittedAt`, unless those were slow already.
    var admitted = Waits()
    var admittedAt: Int64 = 0
    /// Since when the oldest write in flight has been the oldest. An election does not reset it.
    var awaitingSince = Int64.max
    var blockedSince: Int64 = 0
}

/// Finds a connection's slow requests.
extension Connection {
    private func queuedWaits(at time: Int64) -> Waits {
        flow.pause.map { flow.clock.queued.adding(time - flow.pausedAt, for: WaitCause($0)) }
            ?? flow.clock.queued
    }

    /// Call when a turn has taken requests from the input queue, before its pause ends.
    ///
    /// - Parameter frames: the requests, with their length prefixes.
    mutating func timeAdmission(
        of frames: RawSpan, count: Int, isHandshake: Bool, _ context: inout StepContext
    ) {
        let time = context.now.monotonicMilliseconds
        let waits = queuedWaits(at: time)
        let isSlow = waits.total >= context.load.slow.thresholdMilliseconds
        (flow.clock.admitted, flow.clock.admittedAt) = (isSlow ? Waits() : waits, time)
        flow.clock.queuedBytes -= frames.byteCount
        var reader = JuteReader(frames)
        guard isSlow, let first = try? reader.readRange() else { return }
        noteSlow(frames.extracting(first), isHandshake: isHandshake, waits, times: count, &context)
    }

    /// Call when a write or a sync is answered.
    @inline(__always)
    mutating func timeCommit(
        of caller: InFlight.Caller, _ zxid: Zxid, _ context: inout StepContext,
        describe: (inout SlowRequest) -> Void
    ) {
        let time = context.now.monotonicMilliseconds
        let start = min(caller.arrivedAt, exchange(&flow.clock.awaitingSince, with: time))
        let threshold = context.load.slow.thresholdMilliseconds
        if time &- start &+ Int64(flow.clock.admitted.total) < threshold { return }
        noteSlow(commitWaits(of: zxid, since: start, &context), &context) {
            ($0.operation, $0.zxid) = (caller.request, zxid)
            describe(&$0)
        }
    }

    private func commitWaits(of zxid: Zxid, since start: Int64, _ context: inout StepContext)
        -> Waits
    {
        let time = context.now.monotonicMilliseconds
        // A write that has committed ahead of this member's disk has not waited for it.
        let isAhead = zxid != Zxid(.max) && !context.load.syncs.isDurable(zxid)
        let disk = isAhead ? 0 : context.load.syncs.wait(of: zxid, from: start, to: time)
        let earlier = flow.clock.admittedAt == start ? flow.clock.admitted : Waits()
        return earlier.adding(disk, for: .disk).adding(time - start - disk, for: .quorum)
    }

    var mayHaveUnanswered: Bool { flow.isBlocked || !flow.waiting.isEmpty || flow.pause != nil }

    /// Records the oldest unanswered request, if it is slow already.
    mutating func noteUnanswered(_ context: inout StepContext) {
        let time = context.now.monotonicMilliseconds
        if flow.isBlocked {
            noteUnread(&context)
        } else if !flow.waiting.isEmpty {
            let waits = commitWaits(
                of: Zxid(.max), since: min(time, flow.clock.awaitingSince), &context)
            guard let frame = flow.submitted.first else {
                return noteSlow(waits, &context) { _ in }
            }
            noteSlow(frame.readableBytesSpan, waits, &context)
        } else if flow.pause != nil, let frame = flow.input.startOfFirstFrame {
            noteSlow(
                frame.readableBytesSpan, isHandshake: phase == .new, queuedWaits(at: time), &context
            )
        }
    }

    /// Records the last request, if the socket has been unwritable for long.
    mutating func noteUnread(_ context: inout StepContext) {
        let waits = Waits().adding(
            context.now.monotonicMilliseconds - flow.clock.blockedSince, for: .socket)
        let (operation, unsent) = (
            statistics.lastOperation ?? .notification, flow.buffers.usage.unsent
        )
        noteSlow(waits, &context) { ($0.operation, $0.replyBytes) = (operation, unsent) }
    }

    /// Records a request if its waits reach the threshold.
    func noteSlow(
        _ frame: RawSpan, isHandshake: Bool = false, _ waits: Waits, times: Int = 1,
        replyBytes: Int = 0, _ context: inout StepContext
    ) {
        noteSlow(waits, times: times, &context) {
            var random = SeededRandom(seed: 1)
            let label = RequestLabel(frame, isHandshake: isHandshake, using: &random)
            ($0.operation, $0.requestBytes, $0.replyBytes) = (
                label.operation, frame.byteCount, replyBytes
            )
            RequestLabel.copy(frame.extracting(label.path), to: &$0.path)
        }
    }

    private func noteSlow(
        _ waits: Waits, times: Int = 1, _ context: inout StepContext,
        describe: (inout SlowRequest) -> Void
    ) {
        guard waits.total >= context.load.slow.thresholdMilliseconds else { return }
        let time = context.now.wallMilliseconds
        context.load.slow.add(waits, of: session, times: times) {
            var request = SlowRequest(source: loadSource, waits: waits, wallMilliseconds: time)
            describe(&request)
            return request
        }
    }
}
