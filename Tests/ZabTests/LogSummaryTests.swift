import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import Zab

/// Which histories go together.
@Suite(.unit)
struct LogSummaryTests {
    /// Epochs 1 (up to 1:9), 3 (nothing in it) and 4.
    private let lineage = lineage((1, 11, .zero), (3, 33, zxid(1, 9)), (4, 44, zxid(1, 9)))

    private static func lineage(_ epochs: (Int64, UInt64, Zxid)...) -> Lineage {
        var lineage = Lineage()
        for (number, nonce, base) in epochs {
            lineage.append(Lineage.Epoch(number: number, nonce: nonce, base: base))
        }
        return lineage
    }

    @Test(
        arguments: [
            (zxid(1, 9), 11, true), (zxid(1, 10), 11, false), (zxid(1, 3), 0, true),
            (zxid(1, 3), 12, false), (zxid(2, 1), 0, false), (zxid(2, 0), 22, false),
            // An Apache leader's epoch without transactions.
            (zxid(2, 0), 0, true),
            (zxid(3, 0), 33, true), (zxid(3, 1), 33, false), (zxid(4, 5), 44, true),
            (zxid(4, 6), 44, false), (zxid(5, 0), 0, false), (.zero, 0, true),
            (zxid(0, 7), 0, false),
        ] as [(Zxid, UInt64, Bool)])
    func `a summary holds a zxid only within its epoch's range and with a matching nonce`(
        zxid: Zxid, nonce: UInt64, isHeld: Bool
    ) {
        let summary = LogSummary(lineage: lineage, last: Zxid(4 << 32 | 5), committed: .zero)
        #expect(summary.holds(zxid, nonce: nonce) == isHeld)
    }

    @Test func `zxids up to the base of the first known epoch are assumed to be held`() {
        let summary = LogSummary(
            lineage: Self.lineage((7, 1, zxid(6, 2))), last: zxid(7, 3), committed: zxid(7, 1))
        #expect(summary.holds(zxid(5, 100), nonce: 9))
        #expect(summary.holds(zxid(6, 2), nonce: 9))
        #expect(!summary.holds(zxid(6, 3), nonce: 9))
    }

    /// A crash in the middle of a synchronization leaves the leader's lineage and a part of its log.
    @Test func `a summary holds no zxid beyond the end of its log`() {
        let summary = LogSummary(lineage: lineage, last: zxid(1, 4), committed: zxid(1, 4))
        #expect(!summary.holds(zxid(1, 5), nonce: 11))
        #expect(!summary.holds(zxid(3, 0), nonce: 33))
    }

    @Test func `a lagging member does not conflict, but one bootstrapped separately does`() {
        let own = LogSummary(lineage: lineage, last: zxid(4, 5), committed: zxid(4, 3))
        let behind = LogSummary(
            lineage: Self.lineage((1, 11, .zero)), last: zxid(1, 2), committed: zxid(1, 2))
        let anew = LogSummary(
            lineage: Self.lineage((1, 99, .zero)), last: zxid(1, 2), committed: zxid(1, 2))
        let empty = LogSummary(last: .zero, committed: .zero)
        #expect(!own.conflicts(with: behind) && !behind.conflicts(with: own))
        #expect(own.conflicts(with: anew) && anew.conflicts(with: own))
        #expect(!own.conflicts(with: empty) && !empty.conflicts(with: own))
        #expect(own.covers(behind) && !behind.covers(own))
    }

    /// Both have an epoch 4 of which one does not know who led it.
    @Test func `histories that diverged early stay distinct despite a shared later epoch`() {
        let own = LogSummary(lineage: lineage, last: zxid(4, 5), committed: zxid(4, 3))
        let other = LogSummary(
            lineage: Self.lineage((1, 99, .zero), (4, 0, zxid(1, 9))), last: zxid(4, 2),
            committed: zxid(4, 2))
        #expect(!own.covers(other) && !other.covers(own))
    }

    /// A member has lost its file `history`, and the leader's side has lost its lineage and begun another.
    @Test func `a history id is compared with the lineage of a member that has lost its own`() {
        var leader = LogSummary(
            lineage: Self.lineage((7, 0, zxid(6, 2)), (8, 88, zxid(6, 2))), last: zxid(8, 2),
            committed: zxid(8, 2))
        let member = LogSummary(lineage: lineage, last: zxid(4, 5), committed: zxid(4, 5))
        leader.history = HistoryID(value: 11, epoch: 1)
        #expect(leader.covers(member) && !member.conflicts(with: leader))
        leader.history = HistoryID(value: 99, epoch: 1)
        #expect(!leader.covers(member) && member.conflicts(with: leader))
        // The member was down when the id was drawn.
        leader.history = HistoryID(value: 99, epoch: 5)
        #expect(leader.covers(member))
    }

    /// A release that ignores the file `history` has left it behind.
    @Test func `a stale history id is ignored if the lineages agree`() {
        let member = LogSummary(lineage: lineage, last: zxid(4, 5), committed: zxid(4, 5))
        var stale = member
        stale.history = HistoryID(value: 99, epoch: 1)
        #expect(stale.covers(member) && member.covers(stale))
    }

    /// The directory of a standalone server, or of Apache's, tells only where its log ends.
    @Test
    func `a log without a lineage conflicts with an ensemble bootstrapped without it`() {
        let ensemble = LogSummary(
            lineage: Self.lineage((3_000_000, 5, .zero)), last: zxid(3_000_000, 8),
            committed: zxid(3_000_000, 8))
        for last in [zxid(0, 200), zxid(1, 200), zxid(9, 0)] {
            let summary = LogSummary(logEndingWith: last, in: Int64(last.epoch))
            #expect(ensemble.conflicts(with: summary))
        }
        let grown = LogSummary(
            lineage: Self.lineage((1, 5, zxid(0, 200))), last: zxid(1, 8), committed: zxid(1, 8))
        #expect(!grown.conflicts(with: LogSummary(logEndingWith: zxid(0, 200), in: 0)))
    }

    /// A server that served in epoch 7 before anything was written there, and a leader that knows no
    /// more than its log.
    @Test func `an epoch without transactions causes no conflict`() {
        let served = LogSummary(
            lineage: Self.lineage((7, 1, zxid(5, 9))), last: zxid(5, 9), committed: zxid(7, 0))
        let leader = LogSummary(
            lineage: Self.lineage((8, 2, zxid(5, 9))), last: zxid(8, 0), committed: zxid(8, 0))
        #expect(leader.covers(served))
        #expect(!LogSummary(logEndingWith: zxid(5, 9), in: 7).conflicts(with: served))
        // Nobody has an epoch 7 here, but everything that it had committed.
        let other = LogSummary(
            lineage: Self.lineage((5, 0, .zero), (6, 3, zxid(5, 9))), last: zxid(6, 4),
            committed: zxid(6, 4))
        #expect(other.covers(served))
    }

    /// Epoch 3 began after 1:3, and its leader was lost before anybody else had 3:4.
    @Test func `a leader that lacks only a member's uncommitted entries does not conflict`() {
        let late = LogSummary(logEndingWith: zxid(3, 4), in: 3)
        for lineage in [
            Self.lineage((4, 0, zxid(1, 3))),
            Self.lineage((1, 7, .zero), (3, 8, zxid(1, 3)), (4, 9, zxid(1, 3))),
        ] {
            #expect(
                LogSummary(lineage: lineage, last: zxid(1, 3), committed: zxid(4, 0)).covers(late))
        }
        #expect(late.lastCommitted == nil)
    }

    /// Every voter that had epoch 2 has lost its disk. An observer has the only copy, and has lost its lineage.
    @Test func `an epoch with transactions cannot be skipped by one of Aviary's leaders`() {
        let observer = LogSummary(logEndingWith: zxid(2, 7), in: 2)
        let leader = LogSummary(lineage: lineage, last: zxid(4, 5), committed: zxid(4, 5))
        #expect(!leader.covers(observer))
        #expect(leader.covers(LogSummary(logEndingWith: zxid(2, 0), in: 2)))
        // This leader was down during epoch 2, and then followed an Apache leader.
        let late = LogSummary(
            lineage: Self.lineage((1, 11, .zero), (3, 0, zxid(1, 9)), (4, 44, zxid(1, 9))),
            last: zxid(4, 5), committed: zxid(4, 5))
        #expect(late.covers(observer))
    }

    /// The later epoch was begun by a member whose disk was rolled back.
    @Test func `a better log that lacks a committed transaction is a conflict`() {
        var late = LogSummary(
            lineage: Self.lineage((1, 7, .zero)), last: zxid(1, 9), committed: zxid(1, 4))
        let later = LogSummary(
            lineage: Self.lineage((1, 7, .zero), (2, 8, zxid(1, 3))), last: zxid(2, 5),
            committed: zxid(2, 0))
        #expect(later.conflicts(with: late) && late.conflicts(with: later))
        late.committed = zxid(1, 3)
        #expect(!later.conflicts(with: late) && !late.conflicts(with: later))
    }

    private static var withLists: LogSummary {
        var summary = LogSummary.complete()
        (summary.leaderVoters, summary.lostVoters) = (servers(1, 2, 3), servers(3))
        summary.proposedConfiguration = PeerBench.configuration
        return summary
    }

    @Test(arguments: [LogSummary.complete(), .complete(id: nil), .empty, .damaged, withLists])
    func `a summary is unchanged by encoding and decoding`(summary: LogSummary) throws {
        var bytes = ByteBuffer()
        LearnerInfo(server: ServerID(1), configurationVersion: .zero, summary: summary).write(
            to: &bytes)
        var reader = JuteReader(bytes.readableBytesSpan)
        #expect(try LearnerInfo(from: &reader).summary == summary)
    }

    @Test func `a lineage at its size limit keeps its first epoch`() {
        var lineage = Self.lineage((3_000_000, 5, .zero))
        for epoch in 1...80 as ClosedRange<Int64> {
            lineage.append(
                .init(number: 3_000_000 + epoch, nonce: 5, base: zxid(2_999_999 + epoch, 1)))
        }
        let summary = LogSummary(
            lineage: lineage, last: zxid(3_000_080, 1), committed: zxid(3_000_080, 1))
        #expect(lineage.epochs.count == Lineage.maximumCount)
        #expect(!summary.holds(zxid(5, 1), nonce: 0))
        #expect(summary.holds(zxid(3_000_007, 1), nonce: 0))
        var shortened = summary
        shortened.lineage.removeAll(from: 3_000_080)
        #expect(shortened.holds(zxid(3_000_007, 1), nonce: 0))
    }
}
