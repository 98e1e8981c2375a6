import AviaryWire
import NIOCore
import Zab

extension AuditTracker {
    /// Records a pending request. Call this for every request from this server's clients that will
    /// become a transaction, and for no other request.
    mutating func note(
        _ xid: Int32, _ code: OpCode, _ body: JuteReader, on connection: borrowing Connection,
        _ known: KnownDigests
    ) {
        let (author, change) = Self.describe(code, body, by: connection.identities, known)
        requests.append(
            Request(session: connection.session, xid: xid, author: author, change: change))
    }

    /// The audit tag of a transaction that is about to be proposed.
    func tag(
        of body: borrowing WriteBody, from origin: Origin, _ known: KnownDigests, applied: Zxid
    ) -> AuditTag? {
        let (author, _) = Self.describe(body.code, body.reader, by: origin.identities, known)
        return tag(author, from: origin.link, applied: applied)
    }

    private static func describe(
        _ code: OpCode, _ body: JuteReader, by identities: [Identity], _ known: KnownDigests
    ) -> (AuditAuthor, AuditedChange?) {
        var author = AuditAuthor(
            identities: known.redacted(identities),
            host: identities.first { $0.scheme == "ip" }?.id ?? "unknown")
        var reader = body
        // A malformed request changes nothing, and gets no audit line.
        let change = try? AuditedChange.requested(code, &reader, flags: &author.createFlags)
        return (author, change)
    }

    /// Makes the audit lines of a transaction that is about to be applied to `tree`.
    ///
    /// - Returns: false if this server is an ensemble member, and the transaction has neither an
    ///   audit tag nor a matching request from one of this server's clients.
    mutating func record(
        _ bytes: RawSpan, in tree: borrowing DataTree, isMember: Bool, at now: Int64,
        into effects: inout StepEffects
    ) throws(WireError) -> Bool {
        var reader = JuteReader(bytes)
        var entry = try LogEntry(from: &reader)
        let tag = try AuditTag.read(from: &reader)
        let header = entry.header
        let request = requests.popFirst {
            $0.session == header.session && $0.xid == header.cxid
        }
        guard tag != nil || request != nil || !isMember else { return false }
        var author = tag?.author ?? request?.author ?? AuditAuthor()
        if let request, tag?.writer == writer { author = request.author }
        if header.type == .closeSession {
            entry.txn = .closeSession(ephemerals: tree.ephemeralPaths(of: header.session))
            author = AuditAuthor()
        }
        var flags = author.createFlags[...]
        let changes = AuditedChange.all(in: entry.txn, type: header.type, flags: &flags)
        let refused = header.type == .multi ? AuditedChange(.multi) : request?.change
        let entries = (changes ?? refused.map { [$0] } ?? []).map {
            AuditEntry(
                operation: $0.operation, path: $0.path, session: header.session,
                identities: author.identities, host: author.host, isSuccess: changes != nil)
        }
        add(entries, of: header.zxid, tag, at: now, into: &effects)
        return true
    }
}
