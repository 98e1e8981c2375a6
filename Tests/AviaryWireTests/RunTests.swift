import NIOCore
import TestSupport
import Testing

@testable import AviaryWire

@Suite(.unit)
struct RunTests {
    private func header(_ zxid: Int64, _ type: OpCode = .setData) -> TxnHeader {
        TxnHeader(session: SessionID(1), cxid: 1, zxid: Zxid(zxid), time: 0, type: type)
    }

    private func entry(_ zxid: Int64, _ type: OpCode = .setData, byteCount: Int = 10) -> LogEntry {
        let data = [UInt8](repeating: 7, count: byteCount)
        return LogEntry(
            header: header(zxid, type), txn: .setData(path: "/a", data: data, version: 1),
            digest: TxnDigest(treeDigest: 3))
    }

    private func proposals(_ entries: [LogEntry]) -> [Proposal] {
        entries.map { Proposal(zxid: $0.header.zxid, bytes: $0.encoded) }
    }

    private func run(_ entries: [LogEntry]) throws -> ProposalRun {
        var writer = LogEntryWriter()
        for entry in entries {
            writer.begin(entry)
            _ = writer.finish()
        }
        let run = writer.takeRun()
        return try #require(run)
    }

    private func packets(_ kind: QuorumPacket.Kind, _ entries: [LogEntry]) -> ByteBuffer {
        var bytes = ByteBuffer()
        for entry in entries {
            QuorumPacket(kind, entry.header.zxid, data: entry.encoded).write(to: &bytes)
        }
        return bytes
    }

    private func leaderMessages(_ bytes: ByteBuffer) throws -> [LeaderMessage] {
        var (arrived, messages) = (PacketBuffer { $0 = bytes }, [LeaderMessage]())
        try arrived.takeMessages(QuorumPacketDecoder(), into: &messages)
        return messages
    }

    @Test func `a run is sent as one packet for each transaction, also to observers`() throws {
        let entries = (1...4).map { entry($0, byteCount: 9 * Int($0)) }
        var (proposed, informed, relayed) = (ByteBuffer(), ByteBuffer(), ByteBuffer())
        LeaderMessage.proposals(try run(entries)).write(to: &proposed)
        LeaderMessage.informs(try run(entries)).write(to: &informed)
        #expect(proposed == packets(.proposal, entries))
        #expect(informed == packets(.inform, entries))

        // An observer that becomes the leader proposes the runs of which it was informed.
        LeaderMessage.proposals(try #require(leaderMessages(informed).first?.run)).write(
            to: &relayed)
        #expect(relayed == proposed)
    }

    @Test func `a gap, a new epoch and a reconfiguration each end a received run`() throws {
        let last = Int64(UInt32.max)
        let groups = [
            [entry(1), entry(2)], [entry(4)], [entry(5, .reconfig)], [entry(6), entry(7)],
            [entry(last)], [entry(last + 1)],
        ]
        let runs = try leaderMessages(packets(.proposal, groups.flatMap { $0 })).compactMap(\.run)
        #expect(runs.map { Array($0) } == groups.map(proposals))
        #expect(runs.compactMap(\.reconfiguration?.zxid) == [Zxid(5)])
    }

    @Test func `a proposal with identities is read, and passed on without them`() throws {
        var bytes = packets(.proposal, [entry(1)])
        QuorumPacket(
            .proposal, Zxid(2), data: entry(2).encoded, identities: [.init(scheme: "ip", id: "a")]
        )
        .write(to: &bytes)
        var again = ByteBuffer()
        for message in try leaderMessages(bytes) { message.write(to: &again) }
        #expect(again == packets(.proposal, [entry(1), entry(2)]))
    }

    @Test(arguments: 0...5, 0...5)
    func `a part of a run has exactly the proposals in its range`(start: Int64, end: Int64) throws {
        let entries = (1...4).map { entry($0, byteCount: 9 * Int($0)) }
        let part = try run(entries).part(after: Zxid(start), upTo: Zxid(end))
        let expected = proposals(entries).filter { Zxid(start) < $0.zxid && $0.zxid <= Zxid(end) }
        #expect(Array(part) == expected)
        #expect(part.byteCount == expected.map(\.bytes.readableBytes).reduce(0, +))
    }

    @Test func `a rejected write leaves neither bytes nor spare room in its run`() throws {
        var writer = LogEntryWriter()
        writer.begin(entry(1))
        _ = writer.finish()
        writer.begin(header(2, .multi), bodyByteCount: 1 << 20)
        writer.writeError(-1)
        writer.begin(entry(2))
        _ = writer.finish()

        let taken = writer.takeRun()
        let run = try #require(taken)
        #expect(Array(run) == proposals([entry(1), entry(2)]))
        #expect(run.packets.capacity < 3 * run.byteCount)
    }

    @Test func `a run that was taken does not change when the next is written`() throws {
        var writer = LogEntryWriter()
        let runs = (1...3 as ClosedRange<Int64>).compactMap { zxid -> ProposalRun? in
            writer.begin(entry(zxid))
            _ = writer.finish()
            return writer.takeRun()
        }
        #expect(runs.flatMap { $0 } == proposals((1...3).map { entry($0) }))
    }

    @Test func `the requests before a truncated one are delivered, each with its identities`() {
        let requests = [nil, [Identity(scheme: "ip", id: "a")], []].enumerated().map {
            ForwardedRequest(
                RequestRun.Header(session: SessionID(1), cxid: Int32($0), type: 5, identities: $1),
                body: RawSpan())
        }
        var arrived = PacketBuffer { bytes in
            for request in requests { LearnerMessage.request(request).write(to: &bytes) }
            QuorumPacket(.request, .none, data: ByteBuffer(repeating: 0, count: 15)).write(
                to: &bytes)
        }
        var lists: [[LearnerMessage]] = []
        #expect(throws: WireError.truncated) {
            try arrived.takeMessages(QuorumPacketDecoder(), into: &lists)
        }
        #expect(lists.joined().map(\.forwarded) == [requests])
    }
}
