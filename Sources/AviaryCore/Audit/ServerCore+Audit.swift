package import AviaryWire
import NIOCore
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

    /// Identities without password hashes. Any password yields a digest identity, so a known user
    /// with a wrong password is marked `unverified`.
    package func auditIdentities(_ identities: [Identity]) -> [Identity] {
        identities.map { identity in
            guard let user = identity.digestUser else { return identity }
            let isImpostor = isCorrect(digest: identity).map(!) ?? (user == "super")
            return Identity(scheme: isImpostor ? "unverified" : identity.scheme, id: user)
        }
    }

    /// To be called for exactly the requests of this server's clients that become transactions.
    mutating func noteForAudit(
        _ xid: Int32, _ code: OpCode, _ body: JuteReader, on slot: UInt32
    ) {
        let (author, change) = describe(code, body, by: connections[slot].identities)
        audits.requests.append(
            AuditTracker.Request(
                session: connections[slot].session, xid: xid, author: author, change: change))
    }

    private func describe(
        _ code: OpCode, _ body: JuteReader, by identities: [Identity]
    ) -> (AuditAuthor, AuditedChange?) {
        var author = AuditAuthor(
            identities: auditIdentities(identities),
            host: identities.first { $0.scheme == "ip" }?.id ?? "unknown")
        var reader = body
        // A malformed request changes nothing, and has no line.
        let change = try? AuditedChange.requested(code, &reader, flags: &author.createFlags)
        return (author, change)
    }

    /// Appends the audit tag to a transaction that is about to be proposed.
    func tag(_ entry: inout ByteBuffer, of body: borrowing WriteBody, from origin: Origin) {
        let (author, _) = describe(body.code, body.reader, by: origin.identities)
        audits.tag(author, from: origin.link, applied: tree.lastProcessedZxid)?.write(to: &entry)
    }

    /// To be called before the transaction is applied.
    mutating func audit(_ bytes: RawSpan) throws(WireError) {
        let time = now.monotonicMilliseconds
        guard try audits.record(bytes, in: tree, isMember: isMember, at: time, into: &effects)
        else { return }
        audits.settle(as: role, since: roleSince, at: time, into: &effects)
    }

    /// Runs with each heartbeat, and when a role begins.
    mutating func settleAudits() {
        guard settings.audits else { return }
        audits.settle(as: role, since: roleSince, at: now.monotonicMilliseconds, into: &effects)
        guard isLearner, peer.followsAviary else { return }
        drive(.forward(.audited(audits.written, writer: audits.writer)))
    }
}
