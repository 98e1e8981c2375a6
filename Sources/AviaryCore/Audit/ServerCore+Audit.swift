package import AviaryWire
import Zab

/// The audit log: one line for each change, on the server whose client requested it.
///
/// Source: AuditHelper, ZooKeeper 3.9.5. Deviation: in Apache every member logs the deletion of an
/// ephemeral node at session end, and logs it again after each restart.
extension ServerCore {
    /// See `AuditEntry.completes`.
    package mutating func auditWritten(through zxid: Zxid) {
        audits.written = max(audits.written, zxid)
    }

    /// See `KnownDigests.redacted`.
    package func auditIdentities(_ identities: [Identity]) -> [Identity] {
        knownDigests.redacted(identities)
    }

    /// Generates a transaction's audit lines. Call this before the transaction is applied.
    mutating func audit(_ bytes: RawSpan) throws(WireError) {
        let time = now.monotonicMilliseconds
        guard
            try audits.record(
                bytes, in: database.tree, isMember: isMember, at: time, into: &context.effects)
        else { return }
        audits.settle(as: role, since: roleSince, at: time, into: &context.effects)
    }

    /// Runs with each heartbeat, and when a role begins.
    mutating func settleAudits() {
        guard settings.audits else { return }
        audits.settle(
            as: role, since: roleSince, at: now.monotonicMilliseconds, into: &context.effects)
        guard isLearner, peer.followsAviary else { return }
        drive(.forward(.audited(audits.written, writer: audits.writer)))
    }
}
