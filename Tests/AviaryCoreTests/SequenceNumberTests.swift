import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

/// Counters of 32 bits that come to their end.
@Suite(.unit)
struct SequenceNumberTests {
    private static let sequential: Int32 = 2

    /// A tree with one parent that so many nodes were created below.
    private func tree(_ created: Int32, version: Int32 = 0, aversion: Int32 = 0) -> DataTree {
        var tree = DataTree(hashSeed: 42, extendedTypes: true)
        var stat = StatPersisted()
        stat.cversion = created
        stat.version = version
        stat.aversion = aversion
        tree.load(path: [UInt8]("/q".utf8), data: nil, acl: ACL.openToAll, stat: stat)
        return tree
    }

    private func isExhausted(_ reply: TestClient.Reply?) -> Bool {
        reply?.error == ZooKeeperError.badArguments.rawValue
    }

    @Test func `sequential creates fail once the counter is exhausted, even after a delete`() {
        let harness = CoreHarness(tree: tree(.max - 2))
        let client = harness.client()
        harness.persistsAtOnce = false
        for _ in 0..<4 {
            client.send(.create) { $0.writeCreate("/q/n-", "", flags: Self.sequential) }
        }
        harness.persist()
        let replies = client.replies()
        #expect(replies.prefix(2).map(\.text) == ["/q/n-2147483645", "/q/n-2147483646"])
        #expect(replies.dropFirst(2).allSatisfy { isExhausted($0) })
        harness.persistsAtOnce = true
        #expect(client.delete("/q/n-2147483646")?.error == 0)
        #expect(isExhausted(client.create("/q/n-", "", flags: Self.sequential)))
        #expect(client.create("/q/plain")?.error == 0)
        #expect(isExhausted(client.create("/q/n-", "", flags: Self.sequential)))
        #expect(client.create("/n-", "", flags: Self.sequential)?.text == "/n-0000000000")
        #expect(harness.core.statistics.digestMismatches == 0)
        #expect(harness.core.tree.digest == harness.core.tree.recomputedDigest)
        let told = harness.notices.filter { $0 == .sequenceNumbers(below: "/q", left: 0) }
        #expect(told.count == 4)
    }

    @Test func `a sequence counter that is already negative keeps counting up`() {
        let client = CoreHarness(tree: tree(.min)).client()
        let names = (0..<2).map { _ in client.create("/q/n-", "", flags: Self.sequential)?.text }
        #expect(names == ["/q/n--2147483648", "/q/n--2147483647"])
    }

    @Test func `a multi that runs out of sequence numbers fails as a whole`() {
        let harness = CoreHarness(tree: tree(.max - 1))
        let client = harness.client()
        _ = client.ask(.multi) { body in
            for _ in 0..<2 {
                MultiHeader(type: 1, done: false, error: -1).write(to: &body)
                body.writeCreate("/q/n-", "", flags: Self.sequential)
            }
            MultiHeader.end.write(to: &body)
        }
        #expect(client.exists("/q/n-2147483646")?.error == ZooKeeperError.noNode.rawValue)
        let next = client.create("/q/n-", "", flags: Self.sequential)
        #expect(next?.text == "/q/n-2147483646")
    }

    @Test func `notices about exhausted sequence numbers are rate-limited`() {
        let harness = CoreHarness(tree: tree(.max))
        let client = harness.client(timeout: 40_000)
        for _ in 0..<100 { _ = client.create("/q/n-", "", flags: Self.sequential) }
        // One when the server began to lead.
        #expect(harness.notices.count == 6)
        harness.advance(milliseconds: 30_000)
        _ = client.ask(.ping)
        harness.advance(milliseconds: 30_000)
        _ = client.create("/q/n-", "", flags: Self.sequential)
        #expect(harness.notices.count == 7)
    }

    @Test func `a nearly exhausted sequence counter is reported once by each leader`() {
        let harness = CoreHarness(tree: tree(SequenceNumbers.warned - 2))
        let client = harness.client()
        #expect(harness.notices == [])
        for _ in 0..<4 { _ = client.create("/q/n-", "", flags: Self.sequential) }
        let left = SequenceNumbers.end - SequenceNumbers.warned
        #expect(harness.notices == [.sequenceNumbers(below: "/q", left: left)])
        let next = CoreHarness(tree: tree(SequenceNumbers.warned + 5))
        #expect(next.notices == [.sequenceNumbers(below: "/q", left: left - 5)])
    }

    @Test func `sequence number usage tracks the fullest parent until it is deleted`() {
        let harness = CoreHarness(tree: tree(SequenceNumbers.noted - 1))
        let client = harness.client()
        #expect(harness.core.tree.sequenceNumbersUsedPercent == 0)
        _ = client.create("/q/a")
        #expect(harness.core.tree.sequenceNumbersUsedPercent == 1)
        _ = client.delete("/q/a")
        _ = client.delete("/q")
        #expect(harness.core.tree.sequenceNumbersUsedPercent == 0)
        #expect(tree(.max / 2 + 1).sequenceNumbersUsedPercent == 50)
        #expect(tree(.max).sequenceNumbersUsedPercent == 100)
    }

    @Test func `versions wrap around and skip the wildcard -1`() {
        let harness = CoreHarness(tree: tree(0, version: -2, aversion: -2))
        let client = harness.client()
        #expect(client.set("/q", "x", version: -2)?.stat?.version == 0)
        #expect(client.set("/q", "y", version: -2)?.error == ZooKeeperError.badVersion.rawValue)
        #expect(client.set("/q", "y", version: 0)?.stat?.version == 1)
        let changed = client.ask(.setACL) { body in
            body.writeText("/q")
            ACL.writeList(ACL.openToAll, to: &body)
            body.writeInteger(Int32(-2))
        }
        #expect(changed?.stat?.aversion == 0)
        #expect(harness.core.statistics.digestMismatches == 0)
        #expect(tree(0, version: .max).find("/q") != nil)
        let last = CoreHarness(tree: tree(0, version: .max))
        #expect(last.client().set("/q", "x")?.stat?.version == .min)
    }
}
