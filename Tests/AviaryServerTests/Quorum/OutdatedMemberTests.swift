import AviaryCore
import AviaryWire
import NIOCore
import TestSupport
import Testing
import Zab

@testable import AviaryConfiguration
@testable import AviaryServer

/// Which releases of Aviary are admitted as members, on each port.
@Suite(.sessions)
struct OutdatedMemberTests {
    private static let refusal =
        "refusing a member that runs an outdated release of Aviary; roll to 1.1.0 first"

    /// Recorded from a leader of 1.1.0 with `holdConnections=false`, which ends it before `logsMoves`.
    private static let recorded = """
        4156504153543031 0000000000000000 0000000100000000
        00000001 0000000000000001 a63f16c61b63ac6f 0000000000000000
        000005dc
        00000000 00 65984628c78eec42 a63f16c61b63ac6f 0000000000000001
        00000002 0000000000000001 0000000000000002 00000000
        """

    /// Where 0.2.0, 0.3.0 and 0.4.0 end that summary: after its lineage, its timeout and its history id.
    private static let outdatedLengths = [52, 56, 85]

    private let summary: ByteBuffer

    init() throws {
        summary = try ByteBuffer(plainHexEncodedBytes: Self.recorded)
    }

    /// A record of Apache's, followed by the first `length` bytes of the recorded summary.
    private func extended(_ length: Int, _ write: (inout ByteBuffer) -> Void) -> ByteBuffer {
        var bytes = ByteBuffer()
        write(&bytes)
        bytes.writeBytes(summary.readableBytesView.prefix(length))
        return bytes
    }

    private func vote(round: Int64, summaryLength: Int = .max) -> ByteBuffer {
        let record = extended(summaryLength) { Notification.round(round).write(to: &$0) }
        var frame = ByteBuffer(integer: Int32(record.readableBytes))
        frame.writeImmutableBuffer(record)
        return frame
    }

    private func introduction(_ kind: QuorumPacket.Kind, summaryLength: Int = .max) -> QuorumPacket
    {
        let info = LearnerInfo(server: ServerID(1), configurationVersion: .zero)
        return QuorumPacket(kind, .zero, data: extended(summaryLength) { info.write(to: &$0) })
    }

    private func invitation(summaryLength: Int = .max) -> QuorumPacket {
        let data = extended(summaryLength) { $0.writeInteger(LearnerInfo.currentProtocol) }
        return QuorumPacket(.leaderInfo, Zxid(epoch: 1), data: data)
    }

    @Test func `a summary without logsMoves is read, and written again byte for byte`() throws {
        let bytes = try #require(introduction(.followerInfo).data)
        var reader = JuteReader(bytes.readableBytesSpan)
        let info = try LearnerInfo(from: &reader)
        var written = ByteBuffer()
        info.write(to: &written)

        let summary = try #require(info.summary)
        #expect(summary.leaderTimeout == 1500 && !summary.logsMoves)
        #expect(summary.leaderVoters == [ServerID(1), ServerID(2)])
        #expect(written == bytes)
    }

    @Test func `the shortest summary of a current release is admitted`() throws {
        var bytes = try #require(introduction(.followerInfo, summaryLength: 85).data)
        bytes.writeMultipleIntegers(Int32(0), Int32(0))
        var reader = JuteReader(bytes.readableBytesSpan)
        let summary = try LearnerInfo(from: &reader).summary
        #expect(summary?.leaderVoters == [])
    }

    @Test func `outdated votes are dropped and logged`() async throws {
        let peer = try await LinkPeer(1)
        try await withPeers(peer) {
            for server in [8, 9] as [Int64] {
                let link = try RawLink(connectingTo: peer.electionPort)
                link.introduce(server)
                for length in Self.outdatedLengths {
                    link.send(vote(round: 1, summaryLength: length))
                }
                link.send(vote(round: 2))
                try await peer.wait(for: "vote 2 from \(server)")
            }
            #expect(peer.heard == ["vote 2 from 8", "vote 2 from 9"])
            #expect(peer.logs.count(.error, Self.refusal) == 2 * Self.outdatedLengths.count)
        }
    }

    @Test(arguments: [QuorumPacket.Kind.followerInfo, .observerInfo])
    func `an outdated learner is disconnected unheard`(kind: QuorumPacket.Kind) async throws {
        let leader = try await LinkPeer(2)
        try await withPeers(leader) {
            try await leader.order(.listen)
            for length in Self.outdatedLengths {
                let learner = try RawLink(connectingTo: leader.quorumPort)
                learner.send(introduction(kind, summaryLength: length))
                learner.send(QuorumPacket(.ack, Zxid(3)))
                #expect(learner.isClosed)
            }
            try await leader.wait(for: "learner lost 3")
            #expect(!leader.heard.contains { $0.contains("says") })
            #expect(leader.logs.count(.error, Self.refusal) == Self.outdatedLengths.count)

            let current = try RawLink(connectingTo: leader.quorumPort)
            current.send(introduction(kind))
            try await leader.wait("the introduction") { $0.contains { $0.hasPrefix("4 says") } }
            current.finish()
        }
    }

    @Test func `an outdated leader is left unheard`() async throws {
        let port = try RawPort()
        let learner = try await LinkPeer(1)
        try await withPeers(learner) {
            try await learner.know(
                PeerAddress(
                    id: ServerID(2), quorum: [.init("127.0.0.1", port.port)], election: [.any]))
            for length in Self.outdatedLengths {
                try await learner.order(.connect(to: ServerID(2), LinkID(UInt64(length))))
                let leader = try port.next()
                leader.send(invitation(summaryLength: length))
                leader.send(QuorumPacket(.diff, .zero))
                #expect(leader.isClosed)
                try await learner.wait(for: "leader lost \(length)")
            }
            #expect(!learner.heard.contains { $0.contains("orders") })
            #expect(learner.logs.count(.error, Self.refusal) == Self.outdatedLengths.count)

            try await learner.order(.connect(to: ServerID(2), LinkID(100)))
            let current = try port.next()
            current.send(invitation())
            try await learner.wait("the invitation") { $0.contains { $0.hasPrefix("100 orders") } }
            current.finish()
        }
    }
}
