import AviaryWire
import NIOCore
import Zab

/// Takes a write from its request to the tree: prepares its transaction, queues it until it is
/// committed, and applies it. The caller proposes it in between.
struct WritePipeline: ~Copyable, Sendable {
    private static let workPerRemovalStep = 4

    private(set) var preparer: WritePreparer
    private(set) var lastProposed: Zxid
    /// The requests that are proposed but not yet committed, in order.
    private var inFlight = Backlog<InFlight>()
    private var entries = EntryPool()

    init(_ settings: ServerSettings, _ access: AccessControl, for tree: borrowing DataTree) {
        preparer = WritePreparer(settings, access, digest: tree.digest)
        lastProposed = tree.lastProcessedZxid
    }

    mutating func adopt(_ privileges: Privileges) { preparer.privileges = privileges }

    var count: Int { inFlight.count }
    var isEmpty: Bool { inFlight.isEmpty }
    /// When the oldest uncommitted request arrived, in monotonic milliseconds.
    var waitingSince: Int64? { inFlight.first?.caller.arrivedAt }

    /// - Parameter code: the kind of request to look for; nil for any.
    func hasRequest(of session: SessionID, _ code: OpCode? = nil) -> Bool {
        inFlight.contains { $0.session == session && (code == nil || $0.caller.request == code) }
    }

    mutating func limitTree(to limit: TreeLimit?) { preparer.limitTree(to: limit) }

    // MARK: Preparing

    /// Validates a write against the outstanding changes, and encodes its log entry with the next
    /// zxid.
    ///
    /// - Parameter peer: only read; otherwise the compiler would copy it for each write.
    @inline(__always)
    mutating func prepare(
        _ body: borrowing WriteBody, for origin: Origin, isMember: Bool,
        _ peer: inout QuorumPeer,
        in tree: inout DataTree, _ tenants: inout TenantTable, _ context: inout StepContext
    ) throws(ZooKeeperError) -> ByteBuffer {
        let requester = Requester(
            session: origin.session, identities: origin.identities, zxid: lastProposed.next,
            time: context.now.wallMilliseconds)
        let header = TxnHeader(
            session: requester.session, cxid: origin.xid, zxid: requester.zxid,
            time: requester.time, type: body.usesExtensions ? .multi : body.code)
        let usesExtensions = body.usesExtensions
        if usesExtensions { preparer.removalWork = RemovalWork() }
        defer {
            if usesExtensions {
                context.turnWork += Self.workPerRemovalStep * preparer.removalWork.steps
            }
            if !preparer.notices.isEmpty || !preparer.overQuota.isEmpty
                || preparer.refusedGrowthCount > 0
            {
                takeNotices(&context)
            }
        }
        var entry = entries.draft(header, bodyByteCount: body.reader.remaining)
        var change =
            tenants.isEmpty
            ? nil : try tenants.checkEphemeralLimit(body, for: requester, preparer, &tree)
        var reader = body.reader
        if body.code == .multi {
            if !preparer.prepareMulti(body, for: requester, in: tree, into: &entry) { change = nil }
        } else if body.code == .reconfig {
            let request = try ReconfigRequest(request: &reader)
            try preparer.prepareReconfiguration(
                request, for: requester, isMember: isMember, peer, in: tree, into: &entry)
        } else {
            try preparer.prepare(body.code, &reader, for: requester, in: tree, into: &entry)
        }
        if let change { tenants.noteProposed(change, at: requester.zxid) }
        return entry.finish(TxnDigest(treeDigest: preparer.outstanding.digest))
    }

    /// Lets a later `prepare` reuse a finished entry's buffer.
    mutating func recycle(_ entry: ByteBuffer) { entries.keep(entry) }

    private mutating func takeNotices(_ context: inout StepContext) {
        context.effects.notices += preparer.notices
        preparer.notices.removeAll()
        context.statistics.growthRefused += exchange(&preparer.refusedGrowthCount, with: 0)
        while let name = preparer.overQuota.popLast() {
            guard name.bytes.count <= NamespaceTraffic.maximumNameBytes else { continue }
            context.statistics.quotaExceeded[name, default: 0] += 1
        }
    }

    mutating func prepareClose(of session: SessionID, in tree: borrowing DataTree) -> Txn {
        preparer.prepareCloseSession(session, zxid: lastProposed.next, in: tree)
    }

    /// Prepares the delete of a container or a TTL node; nil if an outstanding change saves it.
    mutating func prepareReaping(of path: Path, in tree: borrowing DataTree, at now: Now) -> Txn? {
        guard let node = preparer.state(of: path.bytes.raw, in: tree),
            node.isReapable(at: now.wallMilliseconds, preparer.settings),
            let parentLength = path.parentLength
        else { return nil }
        preparer.recordDelete(
            of: path.bytes.raw, parentLength, node, zxid: lastProposed.next, in: tree)
        return .delete(path)
    }

    /// The log entry of a transaction, with the next zxid.
    func entry(for txn: Txn, as code: OpCode, session: SessionID, xid: Int32, at now: Now)
        -> LogEntry
    {
        let isError = if case .error = txn { true } else { false }
        let header = TxnHeader(
            session: session, cxid: xid, zxid: lastProposed.next, time: now.wallMilliseconds,
            type: isError ? .error : code)
        let digest = isError ? nil : TxnDigest(treeDigest: preparer.outstanding.digest)
        return LogEntry(header: header, txn: txn, digest: digest)
    }

    // MARK: Waiting for commits

    /// - Parameter entry: must carry the next zxid, which this call consumes.
    @inline(__always)
    mutating func append(
        _ entry: ByteBuffer, _ requestedCodes: [Int: OpCode]?, for caller: InFlight.Caller
    ) -> Zxid {
        lastProposed = lastProposed.next
        inFlight.append(
            InFlight(
                zxid: lastProposed, work: .transaction(entry, requestedCodes: requestedCodes),
                caller: caller))
        return lastProposed
    }

    /// Queues a request that has no transaction, and waits for all earlier ones.
    mutating func appendBarrier(_ work: InFlight.Work, for caller: InFlight.Caller) {
        inFlight.append(InFlight(zxid: lastProposed, work: work, caller: caller))
    }

    /// Queues a proposal until this leader, or a later one, commits it.
    mutating func awaitCommit(of proposal: Proposal, isInStep: Bool, _ context: inout StepContext) {
        lastProposed = proposal.zxid
        var reader = JuteReader(proposal.bytes.readableBytesSpan)
        do throws(WireError) {
            let header = try TxnHeader(from: &reader)
            if isInStep {
                context.statistics.quorum.proposalsReceived += 1
                context.statistics.quorum.proposal.add(ageOf: header, at: context.now)
            }
            inFlight.append(
                InFlight(
                    zxid: proposal.zxid, work: .transaction(proposal.bytes, requestedCodes: nil),
                    caller: InFlight.Caller(
                        request: header.type, xid: header.cxid, connection: nil,
                        arrivedAt: context.now.monotonicMilliseconds)))
        } catch {
            // Skipping the transaction would make this tree diverge from the other members'.
            context.effects.notices.append(.unreadableTransaction(proposal.zxid, error))
        }
    }

    /// Discards an entry that was not proposed because the leader ran out of zxids and stepped
    /// down. Otherwise the entry would be applied along with a later leader's first transaction.
    mutating func forgetUnproposed(_ zxid: Zxid) {
        precondition(inFlight.last?.zxid == zxid, "the unproposed entry is the last in flight")
        inFlight.removeLast()
        lastProposed = Zxid(zxid.rawValue - 1)
    }

    // MARK: Applying

    @inline(__always)
    mutating func popDecided(committed: Zxid, confirmedRound: Int64) -> InFlight? {
        inFlight.popFirst { $0.isDecided(committed: committed, confirmedRound: confirmedRound) }
    }

    /// Applies a committed transaction. A multi's results are added to `record`.
    @inline(__always)
    mutating func apply(
        _ header: TxnHeader, _ record: inout CommittedRecord, to tree: inout DataTree,
        firing events: inout WatchEvents
    ) throws(WireError) -> (OperationResult, TxnDigest?) {
        var reader = record.reader
        var result = OperationResult.done
        let digest: TxnDigest?
        if header.type == .closeSession {
            // A closeSession may have no record after its header, so use the general decoder.
            let entry = try LogEntry(header, restFrom: &reader)
            tree.apply(header, entry.txn, firing: &events)
            digest = entry.digest
        } else if header.type == .multi {
            let parts = try TxnParts(from: &reader)
            record.multi = (
                parts, try tree.apply(header, parts, reader, &preparer.prepared, firing: &events)
            )
            digest = try LogEntry.readDigest(from: &reader)
        } else {
            result = try tree.apply(header, from: &reader, &preparer.prepared, firing: &events)
            digest = try LogEntry.readDigest(from: &reader)
        }
        preparer.outstanding.forget(upTo: header.zxid)
        return (result, digest)
    }

    // MARK: Changes of role

    /// A learner that rejoins the same leader may already have later transactions, so
    /// `lastProposed` must not move back.
    mutating func startEpoch(_ zxid: Zxid) { lastProposed = max(lastProposed, zxid) }

    /// Discards the outstanding changes. Their transactions stay, since a later leader may commit them.
    mutating func beginRole(with tree: borrowing DataTree) { preparer.begin(with: tree) }

    /// Forgets who is waiting for a reply.
    mutating func abandonCallers() {
        inFlight.removeAll {
            switch $0.work {
            case .transaction: false
            case .sync, .revalidation: true
            }
        }
        inFlight.updateAll { $0.caller.connection = nil }
    }

    /// Traps if a leader without proposals still has outstanding changes.
    func checkIdle(digest: UInt64) {
        precondition(preparer.outstanding.hasNoACL, "only outstanding changes keep an ACL")
        precondition(preparer.outstanding.isEmpty, "applied changes are not outstanding")
        precondition(preparer.outstanding.digest == digest, "the digest is the predicted one")
    }

    mutating func truncate(after zxid: Zxid) {
        inFlight.removeAll { $0.zxid > zxid }
        lastProposed = zxid
    }

    /// Starts over on a tree that replaces the history.
    mutating func reset(to tree: borrowing DataTree) {
        inFlight.removeAll()
        lastProposed = tree.lastProcessedZxid
        preparer.begin(with: tree)
    }
}
