import AviaryWire
import NIOCore
import Zab

/// The transactions that are proposed but not committed, and the requests that wait for them. Each of
/// its queues is in zxid order.
struct InFlight: ~Copyable, Sendable {
    /// The recipient of the reply, and the reply's format.
    struct Caller: Sendable {
        /// The op code of the request, which decides the form of the reply.
        let request: OpCode
        let xid: Int32
        /// The requester's connection; nil unless a client of this server sent the request.
        let connection: ConnectionID?
        let arrivedAt: Int64
    }

    /// A write of one of this leader's own clients.
    struct Write: Sendable {
        let zxid: Zxid
        let caller: Caller
        /// See `WriteBody.requestedCodes`.
        let requestedCodes: [Int: OpCode]?
    }

    /// A request that has no transaction, and waits for those up to a zxid.
    struct Barrier: Sendable {
        enum Work: Sendable {
            case sync(path: ByteString?)
            /// A client, here or at a learner, is waiting to learn whether its session is valid.
            case revalidation(of: SessionID, isValid: Bool, over: LinkID?)
        }

        var zxid = Zxid.zero
        /// The round in which a quorum must have confirmed this leader.
        var round: Int64 = 0
        let work: Work
        let caller: Caller

        /// Whether the request can be answered. It need not wait for its confirmation round once a
        /// later transaction is committed.
        func isDecided(committed: Zxid, confirmedRound: Int64) -> Bool {
            zxid < committed || zxid == committed && round <= confirmedRound
        }
    }

    struct Run: Sendable {
        var proposals: ProposalRun
        /// When the run was proposed, or arrived from the leader; in monotonic milliseconds.
        let since: Int64
    }

    /// No run is empty.
    private var runs = Backlog<Run>()
    private var writes = Backlog<Write>()
    private var barriers = Backlog<Barrier>()
    private var transactionCount = 0

    /// The number of transactions and barriers.
    var count: Int { transactionCount + barriers.count }

    /// When the oldest of them arrived, in monotonic milliseconds.
    var waitingSince: Int64? {
        [barriers.first?.caller.arrivedAt, runs.first?.since].compactMap { $0 }.min()
    }

    func hasTransaction(where isWanted: (TxnHeader) -> Bool) -> Bool {
        runs.contains { $0.proposals.hasHeader(where: isWanted) }
    }

    func hasRevalidation(of session: SessionID) -> Bool {
        barriers.contains { if case .revalidation(session, _, _) = $0.work { true } else { false } }
    }

    // MARK: Adding

    mutating func append(_ run: ProposalRun, at time: Int64) {
        transactionCount += run.count
        runs.append(Run(proposals: run, since: time))
    }

    mutating func append(_ write: Write) { writes.append(write) }

    mutating func append(_ barrier: Barrier) { barriers.append(barrier) }

    // MARK: Committing

    /// The committed part of the oldest run; nil if it has none.
    mutating func popRun(committed: Zxid) -> Run? {
        guard var rest = runs.popFirst(if: { $0.proposals.first <= committed }) else { return nil }
        let proposals = rest.proposals.removeFirst(rest.proposals.count(upTo: committed))
        let since = rest.since
        if !rest.proposals.isEmpty { runs.prepend(rest) }

        transactionCount -= proposals.count
        return Run(proposals: proposals, since: since)
    }

    /// The oldest barrier, if it meets a condition.
    @inline(__always)
    mutating func popBarrier(if isWanted: (borrowing Barrier) -> Bool) -> Barrier? {
        barriers.isEmpty ? nil : barriers.popFirst(if: isWanted)
    }

    /// The local client's write that became this transaction, if there is one.
    @inline(__always)
    mutating func popWrite(of zxid: Zxid) -> Write? { writes.popFirst { $0.zxid == zxid } }

    // MARK: Changes of role

    /// Forgets who is waiting. The transactions stay, since a later leader may commit them.
    mutating func abandonCallers() {
        writes.removeAll()
        barriers.removeAll()
    }

    mutating func truncate(after zxid: Zxid) {
        writes.removeAll { $0.zxid > zxid }
        barriers.removeAll { $0.zxid > zxid }

        // The cut may fall inside a run.
        var kept: [Run] = []
        while let run = popRun(committed: zxid) { kept.append(run) }
        runs.removeAll()
        transactionCount = 0
        for run in kept { append(run.proposals, at: run.since) }
    }
}

extension ProposalRun {
    /// Whether one of the transactions meets a condition. An unreadable header meets none.
    func hasHeader(where isWanted: (TxnHeader) -> Bool) -> Bool {
        var isFound = false
        forEachEntry { _, entry in
            var reader = JuteReader(entry)
            if let header = try? TxnHeader(from: &reader), isWanted(header) { isFound = true }
        }
        return isFound
    }
}
