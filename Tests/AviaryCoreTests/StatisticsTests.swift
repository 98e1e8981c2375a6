import AviaryWire
import NIOCore
import TestSupport
import Testing
import Zab

@testable import AviaryCore

/// What monitoring draws, for each role. Times go by as the harness says.
@Suite(.unit)
struct StatisticsTests {
    @Test func `a leader records quorum and per-follower ack latencies`() {
        let harness = CoreHarness.leader()
        let client = harness.client()
        harness.persistsAtOnce = false
        client.send(.create) { $0.writeCreate("/a") }
        harness.now.monotonicMilliseconds += 7
        harness.now.wallMilliseconds += 7
        harness.persist()
        let statistics = harness.core.statistics
        // The session and the node.
        #expect(statistics.proposals == 2)
        #expect(statistics.commits == 2)
        #expect(statistics.quorum.quorumAcknowledgement.summary.count == 2)
        #expect(statistics.quorum.quorumAcknowledgement.summary.maximum == 7)
        #expect(statistics.quorum.propagation.summary.maximum == 7)
        #expect(statistics.quorum.differencesSent == 1)
        #expect(statistics.quorum.unavailable.count == 1)
        #expect(statistics.quorum.unavailableLeader == statistics.quorum.unavailable)
        let learners = harness.core.acknowledgementTimes?.learners ?? []
        #expect(learners.map(\.server) == [ServerID(1)])
        #expect(learners.first?.milliseconds.summary.maximum == 7)
        #expect(harness.core.quorumStatistics.lookingCount == 1)
        // `CoreHarness.elect` lets an election take 200 ms.
        #expect(harness.core.quorumStatistics.elections.sum == 200)
        #expect(harness.core.quorumStatistics.followerSyncs.count == 0)
    }

    @Test func `a follower counts proposals and commits and records their latencies`() {
        let harness = CoreHarness.follower()
        let session = SessionID(5)
        harness.now.wallMilliseconds -= 30
        let entry = harness.entry(
            .createSession(timeoutMilliseconds: 9000), .createSession, session: session, cxid: 0,
            zxid: zxid(1, 1))
        harness.now.wallMilliseconds += 30
        harness.fromLeader(.proposal(zxid(1, 1), entry))
        harness.now.wallMilliseconds += 12
        harness.fromLeader(.commit(zxid(1, 1)))
        let quorum = harness.core.statistics.quorum
        #expect(quorum.proposalsReceived == 1)
        #expect(quorum.commitsReceived == 1)
        #expect(quorum.proposal.summary.maximum == 30)
        #expect(quorum.commit.summary.maximum == 42)
        #expect(quorum.propagation.summary.maximum == 42)
        #expect(quorum.unavailable.count == 1)
        #expect(quorum.unavailableLeader.count == 0)
        #expect(harness.core.quorumStatistics.followerSyncs.count == 1)
        #expect(harness.core.statistics.commits == 0)
    }

    /// Source: the recorded answers of ZooKeeper 3.9.5.
    @Test func `a standalone server proposes and commits nothing`() {
        let harness = CoreHarness()
        _ = harness.client().create("/a")
        #expect(harness.core.statistics.proposals == 0)
        #expect(harness.core.statistics.commits == 0)
        #expect(harness.core.statistics.quorum.propagation.summary.count == 2)
        #expect(harness.core.statistics.quorum.unavailable.count == 0)
    }

    @Test func `bytes read and written are summed by top-level node`() {
        let client = CoreHarness().client()
        _ = client.create("/app", "12345")
        _ = client.create("/app/job", "123")
        _ = client.get("/app/job")
        _ = client.children("/app")
        _ = client.exists("/app")
        _ = client.get("/")
        let core = client.harness.core.statistics.reads.all
        #expect(core.map(\.name) == ["app"])
        let paths = 8 + 4 + 4
        let stats = 3 * 68
        let data = 3
        let names = 3
        let expectedReads: Int64 = Int64(paths + stats + data + names)
        #expect(core.first?.bytes.sum == expectedReads)
        let writes: [Int64] = client.harness.core.tree.writes.all.map(\.bytes.sum)
        let expectedWrites: [Int64] = [20]
        #expect(writes == expectedWrites)
    }

    @Test func `namespaces beyond the first 100 share one traffic entry`() {
        var traffic = NamespaceTraffic()
        for number in 0..<1000 { traffic.add([UInt8]("/n\(number)/a".utf8).raw, bytes: 1) }
        for number in 0..<100 { traffic.add([UInt8]("/n\(number)".utf8).raw, bytes: 1) }
        #expect(traffic.all.count == 101)
        #expect(traffic.all.dropLast().allSatisfy { $0.bytes.count == 2 })
        #expect(traffic.all.last?.name == "(other)")
        #expect(traffic.all.last?.bytes.count == 900)
    }

    @Test func `quota limits and usage are summed by top-level node`() {
        let client = CoreHarness().client()
        for path in ["/app", "/app/a", "/app/b"] { _ = client.create(path, "12") }
        for (path, limits) in [("/app/a", "count=5,bytes=-1"), ("/app/b", "count=7,bytes=-1")] {
            let names = path.split(separator: "/")
            for end in 1...names.count {
                _ = client.create("/zookeeper/quota/" + names.prefix(end).joined(separator: "/"))
            }
            _ = client.create("/zookeeper/quota\(path)/zookeeper_limits", limits)
            _ = client.create("/zookeeper/quota\(path)/zookeeper_stats")
        }
        let uses = client.harness.core.tree.quotaUse
        #expect(uses.map(\.namespace) == ["app"])
        #expect(uses.map(\.countLimit) == [12])
        #expect(uses.map(\.byteLimit) == [-1])
        #expect(uses.map(\.count) == [2])
        #expect(uses.map(\.bytes) == [4])
    }

    /// The ids of its sessions begin as the mark of a TTL node does.
    @Test func `a client of server 255 owns its ephemeral nodes`() throws {
        let harness = CoreHarness(
            {
                $0.server = ServerID(255)
                $0.extendedTypes = false
            }, tree: DataTree(hashSeed: 42, extendedTypes: false))
        let client = try #require(harness.connect())
        client.shake()
        let session = try #require(client.connectResponse()).session
        #expect(session.rawValue >> 56 == -1)
        _ = client.create("/mine", flags: CreateMode.ephemeral.rawValue)
        let found = harness.core.tree.find("/mine" as Path)
        let stat = harness.core.tree.stat(of: try #require(found))
        #expect(stat.ephemeralOwner == session.rawValue)
    }

    @Test func `every answered request is counted by its kind, except for a write that fails`() {
        let harness = CoreHarness()
        let client = harness.client()
        for _ in 0..<2 { _ = client.create("/a") }
        for path in ["/a", "/missing"] { _ = client.get(path) }

        let counts = harness.core.statistics.operations
        #expect(
            [counts[.createSession], counts[.create], counts[.getData], counts.total] == [
                1, 1, 2, 4,
            ])
    }
}
