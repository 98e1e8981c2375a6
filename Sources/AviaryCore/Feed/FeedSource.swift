package import AviaryWire
import Zab

/// What a serving member has committed at one moment. Streams read its log up to this point, without the lock.
package struct FeedSource: Sendable {
    /// The tree's zxid, which may be the start of an epoch.
    package let zxid: Zxid
    package let digest: UInt64
    /// No applied transaction is later than this.
    package let applied: Zxid
    /// The log is committed and durable up to here. A member applies transactions before its own disk has them.
    package var logged: Zxid
    /// Nil under an Apache leader.
    package let history: HistoryID?
    package let lineage: Lineage
    /// Identifies the period of service. A member's files are truncated or replaced only between two periods.
    package let servingSince: Int64
    /// A standalone server is never behind: it has applied all that it ever committed.
    package var isStandalone = false
    package var confirmation: FeedConfirmation?
}

extension FeedSource {
    /// Nil without a quorum, since the tree may then hold uncommitted transactions.
    package init?(_ core: borrowing ServerCore) {
        zxid = core.tree.lastProcessedZxid
        guard core.role != .looking, zxid >= core.database.foreignUntil else { return nil }
        digest = core.tree.digest
        let last = core.peer.lastApplied
        logged = max(.zero, min(last, core.peer.lastPersisted))
        applied = last.beginsEpoch ? logged : last
        let summary = core.logSummary
        // A standalone server changes its epoch when it is restored, so the epoch names its history.
        history =
            core.isMember
            ? summary.history : HistoryID(value: UInt64(zxid.epoch) + 1, epoch: Int64(zxid.epoch))
        lineage = summary.lineage
        servingSince = core.roleSince
        isStandalone = !core.isMember
        confirmation = core.feedSync.confirmation
    }
}
