import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct QuotaTableTests {
    private static let exceeded = ZooKeeperError.quotaExceeded.rawValue

    private static func node(_ name: String, of root: String) -> String {
        "/zookeeper/quota\(root)/zookeeper_\(name)"
    }

    private func setQuota(_ limits: String, on root: String, _ client: TestClient) {
        let names = root.split(separator: "/")
        for end in 1...names.count {
            _ = client.create("/zookeeper/quota/" + names.prefix(end).joined(separator: "/"))
        }
        _ = client.create(Self.node("limits", of: root), limits)
        _ = client.create(Self.node("stats", of: root))
    }

    @Test(arguments: [0, 9, 10, -1, 1_234_567_890_123, .max, .min] as [Int64])
    func `usage is printed as QuotaText prints it`(number: Int64) {
        for (count, bytes) in [(number, 5), (5, number), (number, number)] {
            var printed: [UInt8] = []
            QuotaUsage(count: count, bytes: bytes).withText { printed = [UInt8](copying: $0) }
            #expect(printed == QuotaText(count: count, bytes: bytes).usage)
        }
    }

    @Test func `only the deepest quota at or above a node counts it`() {
        let client = CoreHarness().client()
        for root in ["/a", "/a/b", "/c/d"] { setQuota("count=9", on: root, client) }
        for path in ["/a", "/ab", "/a/b", "/a/bc", "/a/b/c", "/a/c", "/c"] {
            _ = client.create(path, "12")
        }
        let texts = ["/a", "/a/b", "/c/d"].map { client.get(Self.node("stats", of: $0))?.text }
        #expect(texts == ["count=3,bytes=6", "count=2,bytes=4", "count=0,bytes=0"])
    }

    @Test func `quota usage continues from the values a client writes to the stats node`() {
        let client = CoreHarness().client()
        let stats = Self.node("stats", of: "/a")
        _ = client.create("/a", "1")
        setQuota("count=9", on: "/a", client)
        _ = client.set(stats, "bytes=70;count=7")
        _ = client.set("/a", "2")
        #expect(client.get(stats)?.text == "count=7,bytes=70")
        _ = client.set(stats, "nonsense")
        _ = client.create("/a/b")
        #expect(client.get(stats)?.text == "nonsense")
    }

    @Test func `a changed limit applies to the next write`() {
        let client = CoreHarness { $0.enforceQuota = true }.client()
        let limits = Self.node("limits", of: "/a")
        _ = client.create("/a")
        setQuota("countHardLimit=1", on: "/a", client)
        #expect(client.create("/a/b")?.error == Self.exceeded)
        _ = client.set(limits, "countHardLimit=2")
        #expect(client.create("/a/b")?.error == 0)
        _ = client.set(limits, "nonsense")
        #expect(client.create("/a/c")?.error == ZooKeeperError.marshallingError.rawValue)
        _ = client.delete(limits)
        #expect(client.create("/a/c")?.error == 0)
    }

    @Test func `outstanding writes count against their own quota`() {
        let harness = CoreHarness { $0.enforceQuota = true }
        let client = harness.client()
        for root in ["/a", "/b"] {
            _ = client.create(root)
            setQuota("countHardLimit=3", on: root, client)
        }
        harness.persistsAtOnce = false
        for path in ["/a/1", "/b/1", "/a/2", "/a/3", "/b/2", "/b/3"] {
            client.send(.create) { $0.writeCreate(path, "") }
        }
        harness.persist()
        #expect(client.replies().map(\.error) == [0, 0, 0, Self.exceeded, 0, Self.exceeded])
    }

    /// The model keeps the usage only as text, and parses it for every write.
    @Test(arguments: [1, 2, 3, 4] as [UInt64])
    func `stats nodes match a model that parses their text on every write`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let harness = CoreHarness()
        let client = harness.client()
        let roots = ["/a", "/a/b", "/ab", "/c"]
        let paths = roots + ["/a/b/c", "/a/d", "/ab/e", "/c/f"]
        let texts = ["", "count=3,bytes=4", "bytes=1;count=2", "x", "count=\(Int64.max)"]
        for root in roots { setQuota("count=100", on: root, client) }
        for _ in 0..<1000 {
            let isQuotaNode = random.below(5) == 0
            let name = random.below(2) == 0 ? "limits" : "stats"
            let path =
                isQuotaNode
                ? Self.node(name, of: roots[random.below(roots.count)])
                : paths[random.below(paths.count)]
            let root = roots.last {
                Path(path).isWithin(Path($0)) && client.get(Self.node("limits", of: $0))?.error == 0
            }
            let stats = Self.node("stats", of: root ?? "/none")
            let (text, before) = (client.get(stats)?.data, client.get(path)?.data)
            let value = texts[random.below(texts.count)]
            let reply =
                switch random.below(3) {
                case 0: client.create(path, value)
                case 1: client.set(path, value)
                default: client.delete(path)
                }
            harness.core.checkInvariants()
            guard reply?.error == 0, let text else { continue }
            let after = client.get(path)?.data
            var usage = QuotaText(text)
            usage?.count &+= (after == nil ? 0 : 1) - (before == nil ? 0 : 1)
            usage?.bytes &+= Int64((after?.count ?? 0) - (before?.count ?? 0))
            #expect(client.get(stats)?.data == usage?.usage ?? text)
        }
    }
}
