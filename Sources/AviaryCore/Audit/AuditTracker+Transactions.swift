import AviaryWire

extension AuditTracker {
    /// Makes the audit lines of a transaction that is about to be applied to `tree`.
    ///
    /// - Returns: false if nobody asked this server to account for the transaction.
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
