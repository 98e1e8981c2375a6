import AviaryWire
import NIOCore
import TestSupport
import Testing
import Zab

@testable import AviaryCore

/// A leader and a follower, each with two clients. The script decides what is sent, synced and
/// delivered, and when; a second generator decides where the runs end.
private final class CutEnsemble {
    /// Everything that anyone outside a member can see.
    struct Outcome: Equatable {
        var logs: [[LogEntry]] = []
        var digests: [UInt64] = []
        var packets = [ByteBuffer(), ByteBuffer()]
        var replies: [[TestClient.Reply]] = [[], [], [], []]
    }

    private let members: [CoreHarness]
    private var clients: [TestClient] = []
    private var script: SeededRandom
    /// Nil for runs of one.
    private var cuts: SeededRandom?
    /// The bytes on their way from each member.
    private var links = [ByteBuffer(), ByteBuffer()]
    private var persisted = [Zxid.zero, Zxid.zero]
    private var xid: Int32 = 0
    private var outcome = Outcome()
    private(set) var longestRun = 0

    init(seed: UInt64, cutSeed: UInt64?) {
        script = SeededRandom(seed: seed)
        cuts = cutSeed.map { SeededRandom(seed: $0) }
        let window = [200, 4 << 20][script.below(2)]
        let runBytes = cutSeed.map { [400, 60 << 10][Int($0 % 2)] } ?? 1
        func change(_ settings: inout ServerSettings) {
            settings.maximumRunBytes = runBytes
            settings.learnerWindowBytes = window
        }
        members = [.leader(change), .follower(change)]
        for member in members {
            (member.follower, member.persistsAtOnce) = (nil, false)
        }

        clients = (members + members).compactMap { $0.connect() }
        for client in clients { client.shake() }
        settle()
    }

    func play() -> Outcome {
        for _ in 0..<150 {
            for member in members { member.endsRuns = cuts?.below(3) == 0 }
            let member = script.below(2)
            switch script.below(8) {
            case 0: persist(member, leaving: script.below(4))
            case 1, 2: deliver(from: member, packetCount: 1 + script.below(30))
            case 3:
                members[member].now.monotonicMilliseconds += 1
                members[member].now.wallMilliseconds += 1
            default: sendRequests(of: script.below(clients.count))
            }
        }
        settle()

        for member in members { member.core.checkInvariants() }
        outcome.logs = members.map(\.appended)
        outcome.digests = members.map { $0.core.tree.digest }
        return outcome
    }

    private func sendRequests(of index: Int) {
        var frames = ByteBuffer()
        for _ in 0...script.below(6) {
            let path = "/n\(script.below(4))"
            let code = [OpCode.create, .setData, .setData, .delete, .multi, .getData, .sync][
                script.below(7)]
            let value = String(repeating: "v", count: script.below(100))
            xid += 1
            frames.writeImmutableBuffer(
                clients[index].frame(code, xid: xid) { Self.write(code, path, value, to: &$0) })
        }
        clients[index].send(frames)
        outcome.replies[index] += clients[index].replies()
    }

    private static func write(
        _ code: OpCode, _ path: String, _ value: String, to body: inout ByteBuffer
    ) {
        switch code {
        case .create: body.writeCreate(path, value)
        case .setData: body.writeSet(path, value)
        case .delete: body.writeVersion(path)
        case .getData: body.writeRead(path, watch: true)
        case .sync: body.writeText(path)
        default:
            for part in [OpCode.setData, .delete, .create] {
                MultiHeader(type: part.rawValue, done: false, error: -1).write(to: &body)
                write(part, path, value, to: &body)
            }
            MultiHeader.end.write(to: &body)
        }
    }

    /// Takes a member's effects, as its driver does before it writes to the log or the links.
    private func takeEffects(of index: Int) {
        let member = members[index]
        member.endsRuns = true
        member.carry(&member.effects)

        var bytes = ByteBuffer()
        for order in exchange(&member.peers, with: []) {
            if case .sendToLearner(let message, _) = order {
                message.write(to: &bytes)
                longestRun = max(longestRun, message.run?.count ?? 0)
            }
            if case .sendToLeader(let message, _) = order { message.write(to: &bytes) }
        }
        links[index].writeImmutableBuffer(bytes)
        outcome.packets[index].writeImmutableBuffer(bytes)
    }

    /// Syncs the log, except for its last entries.
    private func persist(_ index: Int, leaving count: Int = 0) {
        takeEffects(of: index)
        guard let zxid = members[index].unpersisted.dropLast(count).last, zxid > persisted[index]
        else { return }
        persisted[index] = zxid
        members[index].step(.persisted(zxid))
    }

    /// Passes packets to the other member, in socket reads that end at any byte.
    private func deliver(from sender: Int, packetCount: Int = .max) {
        takeEffects(of: sender)
        var (bytes, left) = (ByteBuffer(), packetCount)
        while left > 0, let packet = Self.readPacket(from: &links[sender]) {
            bytes.writeImmutableBuffer(packet)
            left -= 1
        }

        var arrived = PacketBuffer()
        while bytes.readableBytes > 0,
            let read = bytes.readSlice(length: min(bytes.readableBytes, 1 + script.below(2000)))
        {
            arrived.append(read)
            #expect(throws: Never.self) { try receive(&arrived, from: sender) }
        }
    }

    private static func readPacket(from link: inout ByteBuffer) -> ByteBuffer? {
        let bytes = link
        let layout = try? QuorumPacketDecoder().nextPacket(in: bytes.readableBytesSpan, from: 0)
        return layout.flatMap { link.readSlice(length: $0.end) }
    }

    private func receive(_ arrived: inout PacketBuffer, from sender: Int) throws {
        if sender == 0 {
            var messages: [LeaderMessage] = []
            try arrived.takeMessages(QuorumPacketDecoder(), into: &messages)
            members[1].step(
                .quorum(.receivedFromLeader(messages.flatMap(cut), CoreHarness.leaderLink)))
        } else {
            var lists: [[LearnerMessage]] = []
            try arrived.takeMessages(QuorumPacketDecoder(), into: &lists)
            for list in lists {
                members[0].step(
                    .quorum(.receivedFromLearner(list.flatMap(cut), CoreHarness.followerLink)))
            }
        }
    }

    private func cut(_ message: LeaderMessage) -> [LeaderMessage] {
        guard case .proposals(var rest) = message else { return [message] }
        var pieces: [LeaderMessage] = []
        while !rest.isEmpty {
            pieces.append(.proposals(rest.removeFirst(1 + (cuts?.below(rest.count) ?? 0))))
        }
        return pieces
    }

    private func cut(_ message: LearnerMessage) -> [LearnerMessage] {
        guard case .requests(var rest) = message else { return [message] }
        var pieces: [LearnerMessage] = []
        while rest.count > 1, cuts?.below(3) ?? 0 == 0, let first = rest.splitFirst() {
            pieces.append(.requests(first))
        }
        return pieces + [.requests(rest)]
    }

    private func settle() {
        var before: [ByteBuffer]
        repeat {
            before = outcome.packets
            for _ in 0..<2 {
                for index in members.indices {
                    persist(index)
                    deliver(from: index)
                }
            }
            for (index, client) in clients.enumerated() {
                outcome.replies[index] += client.replies()
            }
        } while outcome.packets != before
    }
}

@Suite(.unit)
struct RunTests {
    @Test(arguments: 0..<12 as Range<UInt64>)
    func `where runs end changes no log record, packet, tree or reply`(seed: UInt64) {
        let alone = CutEnsemble(seed: seed, cutSeed: nil)
        let expected = alone.play()
        #expect(alone.longestRun == 1 && expected.logs[0].count > 100)
        #expect(expected.logs[0] == expected.logs[1] && expected.digests[0] == expected.digests[1])

        for cutSeed in 2 * seed...2 * seed + 1 {
            let cut = CutEnsemble(seed: seed, cutSeed: cutSeed)
            let outcome = cut.play()
            #expect(cut.longestRun > 2)
            #expect(outcome.logs == expected.logs && outcome.digests == expected.digests)
            #expect(outcome.replies == expected.replies)
            #expect(outcome.packets == expected.packets)
        }
    }

    @Test func `a write leaves with the next effects, however short its run is`() {
        let harness = CoreHarness.leader()
        let client = harness.client()
        harness.peers.removeAll()
        (harness.persistsAtOnce, harness.endsRuns) = (false, false)

        client.send(.create) { $0.writeCreate("/a") }
        #expect(harness.core.openRunCount == 1)

        harness.endsRuns = true
        harness.carry(&harness.effects)
        #expect(harness.saidToLearners().flatMap(\.proposed).map(\.zxid) == harness.unpersisted)
        #expect(harness.unpersisted.count == 1)
    }

    @Test func `the last zxid of an epoch ends a run, whose writes are all proposed`() {
        let harness = CoreHarness.leader(endOfEpoch: 5)
        let client = harness.client()
        (harness.persistsAtOnce, harness.endsRuns) = (false, false)

        for number in 1...6 { client.send(.create) { $0.writeCreate("/n\(number)") } }
        #expect(harness.core.role == .looking && harness.core.openRunCount == 0)
        #expect(harness.unpersisted == (2...4).map { zxid(1, $0) })
        #expect(harness.core.pipeline.count == 3)
    }

    @Test(arguments: 0...6 as ClosedRange<Int64>)
    func `a truncation inside a run keeps the transactions before it`(last: Int64) {
        var inFlight = InFlight()
        var writer = LogEntryWriter()
        for counter in 1...6 as ClosedRange<Int64> {
            let header = TxnHeader(
                session: .none, cxid: 0, zxid: zxid(1, counter), time: 0, type: .error)
            writer.begin(LogEntry(header: header, txn: .error(-1), digest: nil))
            _ = writer.finish()
            if counter % 3 == 0, let run = writer.takeRun() { inFlight.append(run, at: 0) }
        }

        inFlight.truncate(after: zxid(1, last))
        let count = inFlight.count
        var left: [Zxid] = []
        while let run = inFlight.popRun(committed: Zxid(.max)) { left += run.proposals.map(\.zxid) }
        #expect(left == (0..<last).map { zxid(1, $0 + 1) } && count == left.count)
    }
}
