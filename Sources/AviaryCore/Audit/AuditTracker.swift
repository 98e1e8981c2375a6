import AviaryWire
import Zab

/// Decides which member writes the audit lines of a change: see Design/0025-audit-lines-survive.md.
struct AuditTracker: ~Copyable, Sendable {
    /// A write of one of this server's clients, which will become a transaction.
    struct Request: Sendable {
        let session: SessionID
        let xid: Int32
        var author: AuditAuthor
        /// The change to log if the write is rejected.
        var change: AuditedChange?
    }

    /// Audit lines that another member is responsible for, kept until that member has written them.
    ///
    /// Not private: Swift 6.3.1 crashes in a debug build on a noncopyable collection of a private type.
    struct Standby: Sendable {
        let zxid: Zxid
        let writer: Int64
        let isLeaders: Bool
        let entries: [AuditEntry]
        let appliedAt: Int64
    }

    /// How long a leader waits for a learner to confirm that it has written its audit lines.
    private static let confirmationMilliseconds: Int64 = 3000
    /// The limit on standby entries. Above it, the oldest lines are written immediately.
    private static let maximumStandby = 200_000

    /// The id of this process in audit tags. It changes whenever the process may have skipped
    /// transactions; see `treeReplaced`.
    private(set) var writer: Int64
    /// Pending requests, in the order in which they become transactions.
    var requests = Backlog<Request>()
    var written = Zxid.zero
    private var emitted = Zxid.zero
    private var standby = Backlog<Standby>()
    private var confirmed: [Int64: Zxid] = [:]
    private var covered = Zxid.zero
    private var learners: [LinkID: (writer: Int64, written: Zxid)] = [:]
    private var leader: ServerID?

    init(seed: UInt64) { writer = Int64(bitPattern: seed) }

    /// Changes the writer id. A new tree may contain changes from this server's clients that this
    /// server never applied or audited. Under the old id, its next confirmation would cover those
    /// changes too, and the other members would drop their copies of the audit lines.
    mutating func treeReplaced() { writer &+= 1 }

    // MARK: Leading

    /// Builds a transaction's audit tag. Returns nil for a request from a learner that keeps no
    /// audit log, or from an Apache learner, which keeps its own.
    func tag(_ author: AuditAuthor, from link: LinkID?, applied: Zxid) -> AuditTag? {
        guard let origin = link.map({ learners[$0] }) ?? (writer, written) else { return nil }
        let others = standby.first.map { Zxid($0.zxid.rawValue &- 1) } ?? applied
        return AuditTag(
            writer: origin.writer, isLeaders: link == nil, written: origin.written,
            covered: min(others, written < emitted ? written : applied), author: author)
    }

    mutating func confirm(_ zxid: Zxid, by writer: Int64, over link: LinkID) {
        if learners[link] == nil { learners = learners.filter { $0.value.writer != writer } }
        learners[link] = (writer, zxid)
        confirmed[writer] = zxid
    }

    // MARK: Applying

    mutating func add(
        _ entries: [AuditEntry], of zxid: Zxid, _ tag: AuditTag?, at now: Int64,
        into effects: inout StepEffects
    ) {
        if let tag {
            covered = max(covered, tag.covered)
            confirmed[tag.writer] = max(tag.written, confirmed[tag.writer] ?? .zero)
        }
        guard var last = entries.last else { return }
        if let tag, tag.writer != writer {
            return standby.append(
                Standby(
                    zxid: zxid, writer: tag.writer, isLeaders: tag.isLeaders, entries: entries,
                    appliedAt: now))
        }
        last.completes = zxid
        emitted = zxid
        effects.notices += (entries.dropLast() + [last]).map { .audited($0) }
    }

    /// Drops standby lines that another member has written. A leader writes overdue lines itself. A
    /// learner drops overdue lines once it has followed the same leader for long enough to assume
    /// that the leader has written them.
    mutating func settle(
        as role: QuorumPeer.Role, since: Int64, at now: Int64, into effects: inout StepEffects
    ) {
        let limit = Self.confirmationMilliseconds * (role == .leading ? 1 : 4)
        while let first = standby.first {
            if !isWritten(first) {
                let isFull = standby.count > Self.maximumStandby
                let isOverdue = role != .looking && now - max(since, first.appliedAt) >= limit
                guard isFull || isOverdue else { return }
                if isFull || role == .leading { Self.takeOver(first, into: &effects) }
            }
            _ = standby.popFirst()
        }
        confirmed.removeAll(keepingCapacity: true)
    }

    /// Takes over the audit lines that the previous leader never confirmed. Normally the new leader
    /// writes them. If the same server is re-elected, its learners write them, because the leader
    /// may have restarted and lost them.
    mutating func beginServing(
        under next: ServerID, isLeading: Bool, epoch: UInt32, into effects: inout StepEffects
    ) {
        requests.removeAll()
        learners = [:]
        defer { leader = next }
        guard isLeading || leader == next else { return }
        for _ in 0..<standby.count {
            guard let lines = standby.popFirst(), !isWritten(lines) else { continue }
            if lines.isLeaders, lines.zxid.epoch < epoch {
                Self.takeOver(lines, into: &effects)
            } else {
                standby.append(lines)
            }
        }
    }

    private func isWritten(_ lines: Standby) -> Bool {
        lines.zxid <= max(covered, confirmed[lines.writer] ?? .zero)
    }

    private static func takeOver(_ lines: Standby, into effects: inout StepEffects) {
        for var entry in lines.entries {
            entry.takenOver = lines.zxid
            effects.notices.append(.audited(entry))
        }
    }
}
