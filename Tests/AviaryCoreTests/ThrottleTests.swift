import AviaryWire
import NIOCore
import TestSupport
import Testing
import Zab

@testable import AviaryCore

@Suite(.unit)
struct ThrottleTests {
    private func sets(_ count: Int, from client: TestClient, bytes: Int = 1) -> ByteBuffer {
        var buffer = ByteBuffer()
        for number in 0..<count {
            buffer.writeImmutableBuffer(
                client.frame(.setData, xid: Int32(100 + number)) {
                    $0.writeSet("/a", String(repeating: "x", count: bytes))
                })
        }
        return buffer
    }

    @Test func `requests over globalOutstandingLimit are delayed, then answered in order`() {
        let harness = CoreHarness({ $0.globalOutstandingLimit = 5 })
        let client = harness.client()
        _ = client.create("/a")
        harness.persistsAtOnce = false
        client.send(sets(20, from: client))
        #expect(client.replies().isEmpty)
        #expect(client.next == .wait)
        #expect(harness.core.outstandingCount == 6)
        var answered: [Int32] = []
        for _ in 0..<10 {
            harness.persist()
            answered += client.replies().map(\.xid)
        }
        #expect(answered == (100..<120).map { Int32($0) })
        #expect(client.next == .read)
    }

    @Test func `a connection with no outstanding requests is served while one is throttled`() {
        let harness = CoreHarness({ $0.globalOutstandingLimit = 5 })
        let (greedy, modest) = (harness.client(), harness.client())
        _ = greedy.create("/a")
        harness.persistsAtOnce = false
        greedy.send(sets(20, from: greedy))
        modest.send(.getData) { $0.writeRead("/a", watch: false) }
        #expect(modest.replies().count == 1)
    }

    @Test func `request_throttle_max_requests throttles every connection`() {
        let harness = CoreHarness({ $0.requestThrottleMaxRequests = 2 })
        let (greedy, modest) = (harness.client(), harness.client())
        _ = greedy.create("/a")
        harness.persistsAtOnce = false
        greedy.send(sets(5, from: greedy))
        modest.send(.getData) { $0.writeRead("/a", watch: false) }
        #expect(modest.replies().isEmpty)
        #expect(modest.next == .wait)
        for _ in 0..<5 {
            harness.persist()
            _ = greedy.replies()
        }
        #expect(modest.replies().count == 1)
    }

    @Test func `a request delayed beyond throttled_op_wait_time fails with -127`() {
        let harness = CoreHarness({
            $0.globalOutstandingLimit = 1
            $0.throttledOpWaitMilliseconds = 1000
        })
        let client = harness.client()
        _ = client.create("/a")
        harness.persistsAtOnce = false
        client.send(sets(4, from: client))
        #expect(client.replies().isEmpty)
        harness.now.monotonicMilliseconds += 1001
        harness.persist()
        let replies = client.replies()
        let throttled = ZooKeeperError.throttledOp.rawValue
        #expect(replies.map(\.error) == [0, 0, throttled, throttled])
        #expect(client.get("/a")?.stat?.version == 2)
    }

    @Test func `outstanding writes are limited by their total bytes`() {
        let harness = CoreHarness({ $0.maximumWaitingBytes = 10_000 })
        let client = harness.client()
        _ = client.create("/a")
        harness.persistsAtOnce = false
        client.send(sets(20, from: client, bytes: 4000))
        #expect(harness.core.outstandingCount == 3)
        var answered = 0
        for _ in 0..<10 {
            harness.persist()
            answered += client.replies().count
        }
        #expect(answered == 20)
    }

    @Test func `all connections share the write window, and a small request passes it`() {
        let harness = CoreHarness({ $0.writeWindowBytes = 12_000 })
        let (modest, loaders) = (harness.client(), (0..<10).map { _ in harness.client() })
        _ = modest.create("/a")
        harness.persistsAtOnce = false
        for loader in loaders { loader.send(sets(5, from: loader, bytes: 5000)) }
        // Three of the first loader, and one each of those that fit into twice the window.
        #expect(harness.core.outstandingCount == 5)
        modest.send(sets(1, from: modest))
        #expect(harness.core.outstandingCount == 6)
        var answered = 0
        for _ in 0..<50 {
            harness.persist()
            for loader in loaders { answered += loader.replies().count }
        }
        #expect(answered == 50)
    }

    @Test func `reads queued behind a write are limited by the size of their replies`() {
        let harness = CoreHarness({ $0.maximumWaitingBytes = 100_000 })
        let client = harness.client()
        _ = client.create("/a", String(repeating: "x", count: 30_000))
        harness.persistsAtOnce = false
        var bytes = sets(1, from: client)
        for _ in 0..<20 {
            bytes.writeImmutableBuffer(
                client.frame(.getData, xid: 5) { $0.writeRead("/a", watch: false) })
        }
        client.send(bytes)
        #expect(harness.core.outstandingCount == 5)
        harness.persist()
        #expect(client.replies().count == 21)
    }

    @Test func `exceeding the large request budget closes only the sender's connection`() {
        let harness = CoreHarness({
            $0.largeRequestThresholdBytes = 1000
            $0.largeRequestMaximumBytes = 5000
        })
        let (greedy, modest) = (harness.client(), harness.client())
        _ = greedy.create("/a")
        harness.persistsAtOnce = false
        greedy.send(sets(3, from: greedy, bytes: 2000))
        _ = greedy.replies()
        #expect(greedy.isClosed)
        #expect(harness.core.statistics.largeRequestsRejected == 1)
        modest.send(sets(10, from: modest, bytes: 900))
        harness.persist()
        #expect(modest.replies().count == 10)
    }

    @Test func `a lost connection's requests stop counting as outstanding`() {
        let harness = CoreHarness()
        let client = harness.client()
        _ = client.create("/a")
        harness.persistsAtOnce = false
        client.send(sets(3, from: client))
        client.send(.getData) { $0.writeRead("/a", watch: false) }
        client.disconnect()
        harness.persist()
        #expect(harness.core.outstandingCount == 0)
        #expect(harness.core.connections.throttle.outstandingCost == 0)
    }

    // MARK: Handshakes

    @Test func `handshakes beyond the tokens are dropped until the bucket fills`() {
        let harness = CoreHarness({
            $0.connectionThrottle.tokens = 2
            $0.connectionThrottle.fillTimeMilliseconds = 100
        })
        func shake() -> Bool {
            let client = harness.connect()
            client?.shake()
            return client?.connectResponse() != nil
        }
        #expect([shake(), shake(), shake()] == [true, true, false])
        harness.advance(milliseconds: 101)
        #expect([shake(), shake()] == [true, false])
    }

    @Test func `weighted handshakes take as many tokens as they weigh`() {
        var settings = ConnectionThrottleSettings()
        settings.tokens = 2
        settings.isWeighted = true
        let now = Now(monotonicMilliseconds: 0, wallMilliseconds: 0)
        var throttle = ConnectionThrottle(settings, seed: 1, at: now)
        // There is room for two global sessions, that is for six tokens.
        let handshakes: [ConnectionThrottle.Handshake] = [.global, .renewal, .global, .local]
        #expect(handshakes.map { throttle.admits($0, at: now) } == [true, true, false, true])
        #expect(throttle.deficit == 6)
    }

    @Test func `an empty bucket raises the chance of being dropped, and a full one lowers it`() {
        var settings = ConnectionThrottleSettings()
        settings.tokens = 1
        settings.fillTimeMilliseconds = 1_000_000
        settings.freezeTimeMilliseconds = 10
        settings.dropIncrease = 0.5
        settings.dropDecrease = 0.25
        func at(_ milliseconds: Int64) -> Now {
            Now(monotonicMilliseconds: milliseconds, wallMilliseconds: 0)
        }
        var throttle = ConnectionThrottle(settings, seed: 1, at: at(0))
        _ = throttle.admits(.global, at: at(0))
        _ = throttle.admits(.global, at: at(11))
        #expect(throttle.dropProbability == 0.5)
        _ = throttle.admits(.global, at: at(12))
        #expect(throttle.dropProbability == 0.5)
        _ = throttle.admits(.global, at: at(2_000_000))
        #expect(throttle.dropProbability == 0.25)
    }
}

@Suite(.unit)
struct QuotaTests {
    private func limited(_ limits: String, enforced: Bool) -> (CoreHarness, TestClient) {
        let harness = CoreHarness({ $0.enforceQuota = enforced })
        let client = harness.client()
        _ = client.create("/q")
        _ = client.create("/zookeeper/quota/q")
        _ = client.create("/zookeeper/quota/q/zookeeper_limits", limits)
        _ = client.create("/zookeeper/quota/q/zookeeper_stats", "count=0,bytes=0")
        return (harness, client)
    }

    @Test func `a hard limit holds through pipelining`() {
        let (harness, client) = limited("count=-1,bytes=-1=;countHardLimit=3", enforced: true)
        harness.persistsAtOnce = false
        for number in 0..<5 { client.send(.create) { $0.writeCreate("/q/\(number)") } }
        harness.persist()
        let refused = ZooKeeperError.quotaExceeded.rawValue
        #expect(client.replies().map(\.error) == [0, 0, refused, refused, refused])
    }

    @Test func `a multi cannot pass a hard limit, but can replace a node at it`() {
        let (harness, client) = limited("count=-1,bytes=-1=;countHardLimit=3", enforced: true)
        func multi(deleting: [String] = [], creating: [String]) {
            _ = client.ask(.multi) { body in
                for path in deleting {
                    MultiHeader(type: OpCode.delete.rawValue, done: false, error: -1).write(
                        to: &body)
                    body.writeVersion(path)
                }
                for path in creating {
                    MultiHeader(type: OpCode.create.rawValue, done: false, error: -1).write(
                        to: &body)
                    body.writeCreate(path)
                }
                MultiHeader.end.write(to: &body)
            }
        }
        multi(creating: ["/q/a", "/q/b", "/q/c"])
        #expect(harness.core.tree.find("/q/a") == nil)
        multi(creating: ["/q/a", "/q/b"])
        multi(deleting: ["/q/a"], creating: ["/q/c"])
        #expect(["/q/a", "/q/b", "/q/c"].map { client.exists($0)?.error } == [-101, 0, 0])
    }

    @Test func `exceeding a soft limit is allowed and reported once a minute`() {
        let (harness, client) = limited("count=1,bytes=-1", enforced: true)
        #expect(client.create("/q/a")?.error == 0)
        #expect(client.create("/q/b")?.error == 0)
        let excess = QuotaExcess(root: "/q", limit: .count, allowed: 1, wanted: 2)
        #expect(harness.notices == [.quotaExceeded(excess)])
        harness.now.wallMilliseconds += 60_001
        _ = client.create("/q/c")
        #expect(harness.notices.count == 2)
    }

    @Test func `exceeding an unenforced hard limit is allowed and reported`() {
        let (harness, client) = limited(
            "count=-1,bytes=-1=;byteHardLimit=3;countHardLimit=-1", enforced: false)
        #expect(client.create("/q/a", "1234")?.error == 0)
        let excess = QuotaExcess(root: "/q", limit: .byteHardLimit, allowed: 3, wanted: 4)
        #expect(harness.notices == [.quotaExceeded(excess)])
    }

    @Test func `a byte limit applies despite a soft count limit, but not to empty nodes`() {
        let (_, client) = limited("count=1,bytes=-1=;byteHardLimit=3", enforced: true)
        let refused = ZooKeeperError.quotaExceeded.rawValue
        #expect(client.create("/q/a", "123")?.error == 0)
        #expect(client.create("/q/b", "4")?.error == refused)
        #expect(client.create("/q/c")?.error == 0)
    }

    @Test func `quotas apply to a subtree whose name merely starts with zookeeper`() {
        let harness = CoreHarness({ $0.enforceQuota = true })
        let client = harness.client()
        for path in ["/zookeeperapp", "/zookeeper/quota/zookeeperapp"] {
            _ = client.create(path)
        }
        let quota = "/zookeeper/quota/zookeeperapp"
        _ = client.create(quota + "/zookeeper_limits", "count=-1,bytes=-1=;countHardLimit=2")
        _ = client.create(quota + "/zookeeper_stats", "count=1,bytes=0")
        #expect(client.create("/zookeeperapp/a")?.error == 0)
        #expect(client.create("/zookeeperapp/b")?.error == ZooKeeperError.quotaExceeded.rawValue)
    }

    @Test func `a write refused by a quota is counted under its top-level node`() {
        let (harness, client) = limited(
            "count=-1,bytes=-1=;byteHardLimit=3;countHardLimit=-1", enforced: true)
        #expect(client.create("/q/a", "1234")?.error == ZooKeeperError.quotaExceeded.rawValue)
        #expect(harness.core.statistics.quotaExceeded == ["q": 1])
    }
}

@Suite(.unit)
struct DistributionTests {
    @Test func `percentiles overestimate by at most 20 percent`() {
        var distribution = Distribution()
        for value in 1...10_000 { distribution.add(Int64(value)) }
        for (part, exact) in [(0.5, 5000), (0.95, 9500), (0.99, 9900)] {
            let found = distribution.percentile(part)
            #expect(found >= exact)
            #expect(found <= exact * 6 / 5)
        }
        #expect(distribution.percentile(0.999) == 10_000)
        #expect(Distribution().percentile(0.5) == 0)
    }

    @Test func `small values have exact percentiles, and the largest Int64 is accepted`() {
        var distribution = Distribution()
        for value in [Int64(0), 3, 3, 15, .max] { distribution.add(value) }
        #expect(distribution.percentile(0.2) == 0)
        #expect(distribution.percentile(0.5) == 3)
        #expect(distribution.percentile(0.8) == 15)
    }
}
