import AviaryCore
import AviaryWire
import NIOCore
import TestSupport
import Testing
import Zab

@testable import AviarySimulation

/// Epoch 1 is a, and epoch 2 is b.
private let (a1, a2, a3) = (Zxid(1 << 32 | 1), Zxid(1 << 32 | 2), Zxid(1 << 32 | 3))
private let b1 = Zxid(2 << 32 | 1)

/// Deliveries that no server made: each invariant is seen to fail, and is the first that does.
@Suite(.unit)
struct ProtocolCheckerTests {
    @Test func `a correct change of leader violates no invariant`() {
        var checker = ProtocolChecker.ofThree()
        checker.write(a1, by: 0)
        checker.applied(upTo: a1, by: 0)
        checker.roleEnded(0)
        checker.established(2, by: 1)
        checker.write(b1, by: 1)
        for member in 0..<3 { checker.serves(member, true) }
        for member in 0..<3 { checker.applied(upTo: b1, by: member) }
        #expect(checker.violation == nil)
        #expect(checker.history.last == b1)
    }

    // MARK: Leaders

    @Test func `a second leader that synchronizes in the same epoch violates Leadership1`() {
        var checker = ProtocolChecker.ofThree()
        checker.leads(1, by: 1)
        #expect(checker.violation?.invariant == .leadership1)
    }

    @Test func `two successive leaders of one epoch violate Leadership2`() {
        var checker = ProtocolChecker.ofThree()
        checker.roleEnded(0)
        checker.established(1, by: 1)
        #expect(checker.violation?.invariant == .leadership2)
    }

    @Test func `a new leader that lacks a committed transaction violates PrimaryIntegrity`() {
        var checker = ProtocolChecker.ofThree()
        checker.write(a1, by: 0, to: [0, 1])
        checker.applied(upTo: a1, by: 0)
        checker.established(2, by: 2)
        #expect(checker.violation?.invariant == .primaryIntegrity)
    }

    // MARK: Deliveries

    @Test func `delivering a transaction that was never proposed violates Integrity`() {
        var checker = ProtocolChecker.ofThree()
        checker.log(a1, on: [0, 1, 2])
        checker.applied(upTo: a1, by: 1)
        #expect(checker.violation?.invariant == .integrity)
    }

    @Test func `a proposal from a follower violates Integrity`() {
        var checker = ProtocolChecker.ofThree()
        checker.write(a1, by: 1)
        #expect(checker.violation?.invariant == .integrity)
    }

    @Test func `proposing a zxid twice violates Integrity`() {
        var checker = ProtocolChecker.ofThree()
        checker.write(a1, by: 0)
        checker.write(a1, by: 0)
        #expect(checker.violation?.invariant == .integrity)
    }

    @Test func `delivering a proposal that the next leader discarded violates Agreement`() {
        var checker = ProtocolChecker.ofThree()
        checker.write(a1, by: 0, to: [0])
        checker.roleEnded(0)
        checker.established(2, by: 1)
        checker.write(b1, by: 1, to: [1, 2])
        checker.applied(upTo: b1, by: 1)
        checker.applied(upTo: a1, by: 0)
        #expect(checker.violation?.invariant == .agreement)
    }

    @Test func `delivering a transaction twice violates PrefixConsistency`() {
        var checker = ProtocolChecker.ofThree()
        checker.write(a1, by: 0)
        checker.write(a2, by: 0, to: [0, 2])
        checker.applied(upTo: a2, by: 0)
        checker.log(a1, on: [1])
        checker.applied(upTo: a1, by: 1)
        #expect(checker.violation?.invariant == .prefixConsistency)
    }

    @Test func `skipping a transaction within an epoch violates LocalPrimaryOrder`() {
        var checker = ProtocolChecker.ofThree()
        checker.write(a1, by: 0, to: [0, 1])
        checker.write(a2, by: 0)
        checker.applied(upTo: a2, by: 0)
        checker.applied(upTo: a2, by: 2)
        #expect(checker.violation?.invariant == .localPrimaryOrder)
    }

    @Test func `skipping the last transaction of an epoch violates TotalOrder`() {
        var checker = ProtocolChecker.ofThree()
        checker.write(a1, by: 0, to: [0, 1])
        checker.roleEnded(0)
        checker.established(2, by: 1)
        checker.write(b1, by: 1)
        checker.applied(upTo: b1, by: 1)
        checker.applied(upTo: b1, by: 2)
        #expect(checker.violation?.invariant == .totalOrder)
    }

    @Test func `delivering an earlier epoch after a later one violates GlobalPrimaryOrder`() {
        var checker = ProtocolChecker.ofThree()
        checker.write(a1, by: 0, to: [0])
        checker.roleEnded(0)
        checker.established(2, by: 1)
        checker.write(b1, by: 1, to: [1, 2])
        checker.log(a1, on: [2])
        checker.applied(upTo: b1, by: 2)
        #expect(checker.violation?.invariant == .globalPrimaryOrder)
    }

    @Test func `a leader that skips a zxid violates LocalPrimaryOrder`() {
        var checker = ProtocolChecker.ofThree()
        checker.write(a1, by: 0)
        checker.write(a3, by: 0)
        checker.applied(upTo: a3, by: 0)
        #expect(checker.violation?.invariant == .localPrimaryOrder)
    }

    @Test func `a leader that skips the first zxid of its epoch violates TotalOrder`() {
        var checker = ProtocolChecker.ofThree()
        checker.write(a2, by: 0)
        checker.applied(upTo: a2, by: 0)
        #expect(checker.violation?.invariant == .totalOrder)
    }

    // MARK: Disks and trees

    @Test(arguments: [true, false])
    func `a leader may commit ahead of its own disk only with the bypass`(hasBypass: Bool) {
        var checker = ProtocolChecker.ofThree()
        checker.allowsDiskBypass = hasBypass
        checker.write(a1, by: 0, to: [1, 2])
        checker.applied(upTo: a1, by: 0)
        #expect(checker.violation?.invariant == (hasBypass ? nil : .committedIsDurable))
    }

    @Test func `delivering a transaction that only one disk has violates CommittedIsDurable`() {
        var checker = ProtocolChecker.ofThree()
        checker.write(a1, by: 0, to: [0])
        checker.applied(upTo: a1, by: 0)
        #expect(checker.violation?.invariant == .committedIsDurable)
    }

    @Test(arguments: [a1, a3])
    func `restarting with a shorter or longer log violates DurableIsKept`(last: Zxid) {
        var checker = ProtocolChecker.ofThree()
        checker.write(a1, by: 0)
        checker.write(a2, by: 0)
        checker.crashed(1)
        checker.recovered(last, by: 1)
        #expect(checker.violation?.invariant == .durableIsKept)
    }

    @Test func `recovering a truncated transaction violates DurableIsKept`() {
        var checker = ProtocolChecker.ofThree()
        checker.write(a1, by: 0)
        checker.write(a2, by: 0, to: [0, 1])
        checker.truncates(after: a1, by: 1)
        checker.hasTruncated(1)
        checker.recovered(a2, by: 1)
        #expect(checker.violation?.invariant == .durableIsKept)
    }

    @Test func `different digests for the same history violate EqualDigests`() {
        var checker = ProtocolChecker.ofThree()
        checker.compare(1, by: 0)
        checker.compare(2, by: 1)
        #expect(checker.violation?.invariant == .equalDigests)
    }

    @Test func `committing the deletion of a missing node violates TreeIsHistory`() {
        var checker = ProtocolChecker.ofThree()
        checker.write(a1, by: 0, .createSession(timeoutMilliseconds: 1))
        checker.write(a2, by: 0, .delete("/none"))
        checker.applied(upTo: a2, by: 0)
        #expect(checker.violation?.invariant == .treeIsHistory)
    }

    @Test func `delivering a transaction that Apache cannot read violates Codec`() {
        var checker = ProtocolChecker.ofThree()
        checker.write(a1, by: 0, .check(path: "/", version: 0))
        checker.applied(upTo: a1, by: 0)
        #expect(checker.violation?.invariant == .codec)
    }
}

// MARK: - Ensembles

extension ProtocolChecker {
    /// Three members that serve, the first as leader of epoch 1.
    fileprivate static func ofThree() -> ProtocolChecker {
        var random = SeededRandom(seed: 1)
        var knobs = Knobs(&random)
        knobs.voters = 3
        knobs.observers = 0
        knobs.grouping = .majority
        knobs.localSessions = false
        var checker = ProtocolChecker(knobs)
        checker.established(1, by: 0)
        for member in 0..<3 { checker.serves(member, true) }
        return checker
    }

    /// A transaction is proposed, and is on the disks of some members.
    fileprivate mutating func write(
        _ zxid: Zxid, by leader: Int, _ txn: Txn = .error(0), to members: [Int] = [0, 1, 2],
        session: Int64 = 1
    ) {
        let proposal = Proposal(zxid: zxid, txn, session: session)
        proposed(proposal, by: leader)
        for member in members where member != leader { logged(proposal, by: member) }
        for member in members { persisted(upTo: zxid, by: member) }
    }

    /// A transaction is on disks, however it came there.
    fileprivate mutating func log(_ zxid: Zxid, on members: [Int]) {
        for member in members {
            logged(Proposal(zxid: zxid, .error(0), session: 1), by: member)
            persisted(upTo: zxid, by: member)
        }
    }
}

extension Proposal {
    fileprivate init(zxid: Zxid, _ txn: Txn, session: Int64) {
        let type: OpCode =
            switch txn {
            case .createSession: .createSession
            case .delete: .delete
            case .check: .check
            default: .error
            }
        let header = TxnHeader(
            session: SessionID(session), cxid: 1, zxid: zxid, time: 0, type: type)
        var bytes = ByteBuffer()
        LogEntry(header: header, txn: txn, digest: nil).write(to: &bytes)
        self.init(zxid: zxid, bytes: bytes)
    }
}
