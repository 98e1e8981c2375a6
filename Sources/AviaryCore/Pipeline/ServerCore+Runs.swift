import AviaryWire
import Zab

/// Writes travel in runs. A leader's open run collects the transactions that it prepares, and a
/// learner's the requests that it forwards.
///
/// Nothing waits for a run to fill. It ends when the driver is about to pass on the effects, which is
/// when each of its writes would have left by itself. It also ends before the quorum peer's next step
/// or effect, so that it neither overtakes another message nor outlasts the role that began it.
extension ServerCore {
    /// The writes that are in no effect until the driver calls `endRun`.
    package var openRunCount: Int { pipeline.openRun.count + forwarded.unsent.count }

    /// Call before passing on the disk and peer effects.
    package mutating func endRun(into output: inout StepEffects) {
        guard openRunCount > 0 else { return }
        enter(&output)
        defer { leave(&output) }
        endRun()
    }

    @inline(__always)
    mutating func endRun() {
        if pipeline.openRun.count > 0 { proposeOpenRun() }
        if !forwarded.unsent.isEmpty {
            drive(.forward(.requests(exchange(&forwarded.unsent, with: RequestRun()))))
        }
    }

    /// Removes a learner's requests from their run, until `take` declines one.
    @inline(__always)
    mutating func takeRequests(
        of run: inout RequestRun,
        while take: (inout ServerCore, borrowing RequestRun.Header, _ body: RawSpan) -> Bool
    ) {
        var memo = exchange(&identityMemo, with: IdentityMemo())
        run.removeFirst(&memo) { take(&self, $0, $1) }
        identityMemo = memo
    }

    private mutating func proposeOpenRun() {
        guard let run = pipeline.takeOpenRun() else { return }
        drive(.propose(run))

        // A leader that has run out of zxids steps down instead. Its entry would otherwise be applied
        // along with a later leader's first transaction.
        if !isLeading { pipeline.truncate(after: Zxid(run.first.rawValue - 1)) }
    }
}
