import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import Zab

@Suite(.unit)
struct HistoryOfRunsTests {
    /// The rules of `ProposalHistory`, for single proposals.
    private struct Model {
        var base = zxid(1, 0)
        var proposals: [Proposal] = []
        var last: Zxid { proposals.last?.zxid ?? base }
        var byteCount: Int { proposals.map(\.bytes.readableBytes).reduce(0, +) }

        mutating func append(_ proposal: Proposal) {
            if proposal.zxid.epoch == last.epoch, proposal.zxid != last.next {
                self = Model(base: proposal.zxid)
            } else {
                proposals.append(proposal)
            }
        }

        mutating func trim(committed: Zxid, limit: Int, byteLimit: Int) {
            let surplus = limit / 8 + 1
            while proposals.count(where: { $0.zxid <= committed }) >= limit + surplus {
                for _ in 0..<surplus { base = proposals.removeFirst().zxid }
            }
            while byteCount > byteLimit, proposals[0].zxid <= committed {
                base = proposals.removeFirst().zxid
            }
        }
    }

    /// A linear congruential generator is enough here.
    private struct Dice {
        var state: UInt64

        mutating func below(_ limit: Int) -> Int {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return Int(state >> 33) % limit
        }
    }

    private func run(of proposals: [Proposal]) throws -> ProposalRun {
        var arrived = PacketBuffer { bytes in
            for proposal in proposals { LeaderMessage.proposal(proposal).write(to: &bytes) }
        }
        var messages: [LeaderMessage] = []
        try arrived.takeMessages(QuorumPacketDecoder(), into: &messages)
        try #require(messages.count == 1)
        return try #require(messages[0].run)
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func `commits, truncations and batches may end inside a run`(seed: UInt64) throws {
        var dice = Dice(state: seed)
        let (limit, byteLimit) = (1 + dice.below(20), 50 + dice.below(400))
        var model = Model()
        var history = ProposalHistory(base: model.base, limit: limit, byteLimit: byteLimit)

        for _ in 0..<200 {
            let known = [model.base] + model.proposals.map(\.zxid)
            let (one, other) = (known[dice.below(known.count)], known[dice.below(known.count)])
            switch dice.below(8) {
            case 0:
                model.proposals.removeAll { $0.zxid > one }
                history.truncate(after: one)
            case 1...3:
                model.trim(committed: one, limit: limit, byteLimit: byteLimit)
                history.trim(committed: one)
            default:
                let afterGap = model.last.next.next
                let newEpoch = zxid(Int64(model.last.epoch) + 1, 1)
                let first = [afterGap, newEpoch][dice.below(2)]
                let start = dice.below(8) == 0 ? first : model.last.next
                let proposals = (0...dice.below(9)).map {
                    Proposal(
                        zxid: start.last(of: $0 + 1),
                        bytes: ByteBuffer(repeating: UInt8($0), count: dice.below(30)))
                }
                for proposal in proposals { model.append(proposal) }
                history.append(try run(of: proposals))
            }

            let range = model.proposals.filter { one < $0.zxid && $0.zxid <= other }
            try #require(history.proposals(after: .zero, upTo: Zxid(.max)) == model.proposals)
            #expect(history.base == model.base && history.count == model.proposals.count)
            #expect(history.byteCount == model.byteCount)
            #expect(history.proposals(after: one, upTo: other) == range)
            #expect(history.hasProposals(after: one, upTo: other) == !range.isEmpty)
            #expect(
                history.endOfBatch(after: one, upTo: other, byteCount: 60)
                    == range.endOfBatch(byteCount: 60))
        }
    }
}
