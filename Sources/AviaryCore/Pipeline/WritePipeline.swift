import AviaryWire
import NIOCore
import Zab

/// Takes a write from its request to the tree: prepares its transaction, queues it until it is
/// committed, and applies it. The caller proposes it in between, as part of a run.
struct WritePipeline: ~Copyable, Sendable {
    private static let workPerRemovalStep = 4

    private(set) var preparer: WritePreparer
    /// Includes the open run.
    private(set) var lastProposed: Zxid
    var inFlight = InFlight()
    /// The open run: the transactions that are prepared, and that the quorum peer has not seen yet.
    var openRun = LogEntryWriter()
    /// When the open run got its first transaction, in monotonic milliseconds.
    private var openedAt: Int64 = 0

    init(_ settings: ServerSettings, _ access: AccessControl, for tree: borrowing DataTree) {
        preparer = WritePreparer(settings, access, digest: tree.digest)
        lastProposed = tree.lastProcessedZxid
    }

    mutating func adopt(_ source: any SettingsSource) {
        preparer.settingsSource = source
        preparer.checkedSettings = nil
    }

    mutating func enforce(_ settings: LiveSettings) { preparer.live = settings }

    /// The requests that wait for a commit.
    var count: Int { inFlight.count + openRun.count }
    var isEmpty: Bool { count == 0 }

    /// - Parameter type: the type of transaction to look for; nil for any, and for revalidations.
    func hasRequest(of session: SessionID, _ type: OpCode? = nil) -> Bool {
        let isWanted = { (header: TxnHeader) in
            header.session == session && (type == nil || header.type == type)
        }
        return inFlight.hasTransaction(where: isWanted)
            || openRun.run?.hasHeader(where: isWanted) == true
            || type == nil && inFlight.hasRevalidation(of: session)
    }

    mutating func limitTree(to limit: TreeLimit?) { preparer.limitTree(to: limit) }

    mutating func takeInheritedByteCount() -> Int {
        exchange(&preparer.inheritedByteCount, with: 0)
    }

    // MARK: Preparing

    /// Validates a write against the outstanding changes, and drafts its log entry with the next
    /// zxid.
    ///
    /// - Parameter peer: only read; otherwise the compiler would copy it for each write.
    @inline(__always)
    mutating func prepare(
        _ body: borrowing WriteBody, for origin: Origin, isMember: Bool,
        _ peer: inout QuorumPeer,
        in tree: inout DataTree, _ tenants: inout TenantTable, _ context: inout StepContext
    ) throws(ZooKeeperError) {
        let requester = Requester(
            session: origin.session, identities: origin.identities, zxid: lastProposed.next,
            time: context.now.wallMilliseconds)
        let header = TxnHeader(
            session: requester.session, cxid: origin.xid, zxid: requester.zxid,
            time: requester.time, type: body.usesExtensions ? .multi : body.code)

        // A rejected write has also done work, and may have notices for the operator.
        let usesExtensions = body.usesExtensions
        if usesExtensions { preparer.removalWork = RemovalWork() }
        defer {
            if usesExtensions {
                context.turnWork += Self.workPerRemovalStep * preparer.removalWork.steps
            }
            if !preparer.notices.isEmpty || !preparer.overQuota.isEmpty
                || preparer.refusedGrowthCount > 0
            {
                takeNotices(&tenants, &context)
            }
        }

        openRun.begin(header, bodyByteCount: body.reader.remaining)
        var change =
            tenants.isEmpty
            ? nil : try tenants.checkEphemeralLimit(body, for: requester, preparer, &tree, &context)
        var reader = body.reader
        if body.code == .multi {
            if !preparer.prepareMulti(body, for: requester, in: tree, into: &openRun) {
                change = nil
            }
        } else if body.code == .reconfig {
            let request = try ReconfigRequest(request: &reader)
            try preparer.prepareReconfiguration(
                request, for: requester, isMember: isMember, peer, in: tree, into: &openRun)
        } else {
            try preparer.prepare(body.code, &reader, for: requester, in: tree, into: &openRun)
        }

        if let change { tenants.noteProposed(change, at: requester.zxid) }
        openRun.write(TxnDigest(treeDigest: preparer.outstanding.digest))
    }

    private mutating func takeNotices(_ tenants: inout TenantTable, _ context: inout StepContext) {
        context.effects.notices += preparer.notices
        preparer.notices.removeAll()
        context.statistics.growthRefused += exchange(&preparer.refusedGrowthCount, with: 0)
        while let name = preparer.overQuota.popLast() {
            tenants.noteQuotaRefusal(below: name)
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
            let parentLength = path.parentLength,
            parentLength > 0 || !keepsTopLevel(path, node, in: tree)
        else { return nil }
        preparer.recordDelete(
            of: path.bytes.raw, parentLength, node, zxid: lastProposed.next, in: tree)
        return .delete(path)
    }

    /// Whether an application depends on a top-level node that it could not create again: the root is
    /// closed, or a new node would lack its tenant's ACL. Curator makes its namespace a container.
    private mutating func keepsTopLevel(
        _ path: Path, _ node: NodeState, in tree: borrowing DataTree
    )
        -> Bool
    {
        let name = ByteString(Array(path.topName))
        if !preparer.live.tenants.indices(withTop: name).isEmpty { return true }

        let rootPath = Path.root.bytes
        guard node.stat.owner.isContainer,
            let root = preparer.state(of: rootPath.raw, in: tree)
        else { return false }
        return preparer.isClosed(root: root, in: tree)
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

    /// Adds the drafted entry to the open run, and consumes its zxid.
    ///
    /// - Returns: the size of the entry.
    @inline(__always)
    mutating func finishDraft(at now: Now) -> Int {
        if openRun.count == 0 { openedAt = now.monotonicMilliseconds }
        lastProposed = lastProposed.next
        return openRun.finish()
    }

    /// Queues the open run until it is committed; nil if it is empty. The caller proposes it.
    mutating func takeOpenRun() -> ProposalRun? {
        guard let run = openRun.takeRun() else { return nil }
        inFlight.append(run, at: openedAt)
        return run
    }

    /// Queues a request that has no transaction, and waits for all earlier ones.
    mutating func appendBarrier(
        _ work: InFlight.Barrier.Work, round: Int64, for caller: InFlight.Caller
    ) {
        inFlight.append(
            InFlight.Barrier(zxid: lastProposed, round: round, work: work, caller: caller))
    }

    /// Queues a leader's run until that leader, or a later one, commits it.
    mutating func awaitCommit(of run: ProposalRun, isInStep: Bool, _ context: inout StepContext) {
        lastProposed = run.last
        inFlight.append(run, at: context.now.monotonicMilliseconds)

        run.forEachEntry { zxid, entry in
            var reader = JuteReader(entry)
            do throws(WireError) {
                let header = try TxnHeader(from: &reader)
                guard isInStep else { return }
                context.statistics.quorum.proposalsReceived += 1
                context.statistics.quorum.proposal.add(ageOf: header, at: context.now)
            } catch {
                // Skipping the transaction would make this tree diverge from the other members'.
                context.effects.notices.append(.unreadableTransaction(zxid, error))
            }
        }
    }

    // MARK: Applying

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

    /// Traps if a leader without proposals still has outstanding changes.
    func checkIdle(digest: UInt64) {
        precondition(preparer.outstanding.hasNoACL, "only outstanding changes keep an ACL")
        precondition(preparer.outstanding.isEmpty, "applied changes are not outstanding")
        precondition(preparer.outstanding.digest == digest, "the digest is the predicted one")
    }

    mutating func truncate(after zxid: Zxid) {
        inFlight.truncate(after: zxid)
        lastProposed = zxid
    }

    /// Starts over on a tree that replaces the history.
    mutating func reset(to tree: borrowing DataTree) {
        inFlight = InFlight()
        lastProposed = tree.lastProcessedZxid
        preparer.begin(with: tree)
    }
}
