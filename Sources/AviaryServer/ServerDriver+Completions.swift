import AviaryCore
import AviaryWire
import NIOCore
import Synchronization

/// Passes the log thread's results to the core, in their order.
extension ServerDriver {
    /// Called when the log thread has synced everything up to this zxid.
    ///
    /// A single loop must wake anyway, to answer its clients. With several, the log thread enters the
    /// core itself, and the main loop wakes only if there is something to send to another member.
    func persisted(_ zxid: Zxid) {
        let report: @Sendable () -> Void = {
            self.enter { core, effects, now in
                core.step(.persisted(zxid), at: now, into: &effects)
            }
        }
        if loops.clientCount > 1, relayedCount.load(ordering: .acquiring) == 0 {
            report()
        } else {
            reportDiskCompletion(report)
        }
    }

    /// Runs `body` on the main loop, so the caller may hold the locks of its files.
    func reportDiskCompletion(_ body: @escaping @Sendable () -> Void) {
        relayedCount.add(1, ordering: .relaxed)
        mainLoop.execute {
            body()
            self.relayedCount.subtract(1, ordering: .releasing)
        }
    }
}
