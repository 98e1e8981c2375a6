import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

/// The feature flags, the listings and the multiRead of ClickHouse Keeper.
@Suite(.unit)
struct KeeperReadTests {
    private static let missing = Part.multi([.read(.getData, "/missing")], as: .multiRead)
    private static let zooKeepersFailure = hex("ffffffff 00 ffffff9b ffffff9b ffffffff 01 ffffffff")
    private static let keepersFailure = hex("00000004 00 ffffff9b ffffffff 01 ffffffff")

    /// /p has a persistent child with null data, and an ephemeral one.
    private func family(_ change: (inout ServerSettings) -> Void = { _ in }) -> TestClient {
        let client = CoreHarness(change).keeperClient()
        client.make("/p")
        _ = client.create("/p/a", nil)
        _ = client.create("/p/e", "data", flags: 1)
        return client
    }

    @Test func `the flags are answered without a node or a transaction`() {
        let harness = CoreHarness()
        let client = harness.keeperClient()
        #expect(
            !client.has("/keeper/feature_flags") && client.children("/")?.names == ["zookeeper"])
        #expect(client.get("/keeper/api_version")?.error == ZooKeeperError.noNode.rawValue)
        #expect(harness.appended.map(\.header.type) == [.createSession])
    }

    @Test func `a real node at the flags' path is returned instead of the flags`() {
        let harness = CoreHarness()
        harness.client().make("/keeper", "/keeper/feature_flags")
        #expect(harness.client().get("/keeper/feature_flags")?.text == "/keeper/feature_flags")
    }

    @Test func `only a client that reads the flags first gets Keeper's multiRead`() {
        let harness = CoreHarness()
        let (first, late, never) = (harness.client(), harness.client(), harness.client())
        _ = first.ask(.ping)
        _ = first.ask(.auth) {
            AuthPacket(scheme: "digest", auth: Array("u:p".utf8)).write(to: &$0)
        }
        #expect(first.featureFlags() == [0xfe, 0x60])
        #expect(first.ask(Self.missing)?.hex == Self.keepersFailure)
        #expect(late.has("/") && late.featureFlags() == [0xba, 0x60])
        #expect(late.refusal(of: .list("/", 0, 0)) == nil)
        for client in [late, never] {
            #expect(client.ask(Self.missing)?.hex == Self.zooKeepersFailure)
        }
    }

    @Test(arguments: [true, false])
    func `Keeper's requests are unimplemented until the client has read the flags`(isOn: Bool) {
        let harness = CoreHarness { $0.keeperExtensions = isOn }
        for request in [Part.list("/", 0, 0), Part(.tryRemove, "/a")] {
            let client = harness.client()
            if !isOn { #expect(client.featureFlags() == nil) }
            #expect(client.refusal(of: .multi([Part(.checkNotExists, "/a")])) == .marshallingError)
            #expect(client.refusal(of: request) == .unimplemented && client.isClosed)
        }
    }

    @Test func `a filtered list has the children of one kind, and the parent's stat`() {
        let client = family()
        let lists = ([0, 1, 2] as [UInt8]).map { client.ask(.list("/p", 0, $0)) }
        #expect(lists.map { $0?.names } == [["a", "e"], ["a"], ["e"]])
        #expect(lists.allSatisfy { $0?.stat == client.exists("/p")?.stat })
        #expect(client.refusal(of: .list("/p", 0, 3)) == .badArguments)
        #expect(client.refusal(of: .list("/missing", 0, 0)) == .noNode)
    }

    @Test(arguments: [0, 1] as [UInt8], [0, 1] as [UInt8])
    func `a listing has the stats and data that were asked for`(stats: UInt8, data: UInt8) throws {
        let client = family()
        let list = try #require(client.ask(.list("/p", 0, 0, stats, data))?.list)
        let nodes = list.names.compactMap { client.get("/p/\($0)") }
        #expect(list.names.sorted() == ["a", "e"] && list.stat == client.exists("/p")?.stat)
        #expect(list.stats == (stats == 1 ? nodes.compactMap(\.stat) : []))
        #expect(list.data == (data == 1 ? nodes.map(\.data) : []))
    }

    @Test func `an unreadable child fails only the listings that reveal more than its name`() {
        let client = family()
        client.refusal(of: .create("/p/secret", acl: [ACL(.all, "ip", "192.0.2.1")]))
        for list in [Part.list("/p", 0, 2), .list("/p", 0, 0, 1, 0), .list("/p", 1, 0, 0, 1)] {
            #expect(client.refusal(of: list) == .noAuth)
        }
        #expect(client.harness.core.watches.count == 0)
        #expect(client.ask(.list("/p", 0, 0))?.names == ["a", "e", "secret"])
        let owner = client.harness.keeperClient(host: "192.0.2.1")
        #expect(owner.ask(.list("/p", 0, 0, 1, 1))?.names == ["a", "e", "secret"])
        _ = client.ask(.setACL) {
            SetACLRequest(path: "/p", acl: [ACL(.create, "world", "anyone")], version: -1).write(
                to: &$0)
        }
        #expect(client.refusal(of: .list("/p", 0, 0)) == .noAuth)
    }

    @Test func `a reply above the limit is refused, without a body`() {
        let client = family { ($0.maximumListingBytes, $0.maximumMultiReadBytes) = (1000, 1000) }
        _ = client.create("/p/large", String(repeating: "x", count: 900))
        let twice = Part.multi(
            [.read(.getData, "/p/large"), .read(.getData, "/p/large")], as: .multiRead)
        for request in [Part.list("/p", 0, 0, 1, 1), twice] {
            let reply = client.ask(request)
            #expect(reply?.error == ZooKeeperError.badArguments.rawValue && reply?.body == [])
        }
        #expect(client.refusal(of: .list("/p", 0, 0, 1, 0)) == nil)
    }

    @Test func `a multiRead may return the whole tree, but not a multiple of it`() {
        let harness = CoreHarness({ $0.maximumListingBytes = 1000 })
        let client = harness.keeperClient()
        let paths = (0..<20).map { "/row-\($0)" }
        for path in paths { _ = client.create(path, String(repeating: "x", count: 900)) }
        let reads = paths.map { Part.read(.getData, $0) }
        #expect(client.refusal(of: .multi(reads, as: .multiRead)) == nil)
        #expect(client.refusal(of: .multi(reads + reads, as: .multiRead)) == .badArguments)
        let isLogged = harness.notices.contains {
            if case .multiReadRefused = $0 { true } else { false }
        }
        #expect(isLogged)
    }

    @Test func `a listing in a multiRead has the limit of the multiRead`() {
        let client = family { $0.maximumListingBytes = 1000 }
        for number in 0..<20 {
            _ = client.create("/p/\(number)", String(repeating: "x", count: 900))
        }
        let listing = Part.list("/p", 0, 0, 1, 1)
        #expect(client.refusal(of: listing) == .badArguments)
        #expect(client.ask(.multi([listing], as: .multiRead))?.body.count ?? 0 > 18_000)
    }

    @Test func `only a Keeper client's multiRead may exceed the frame limit, within the budget`() {
        let harness = CoreHarness({
            ($0.maximumFrameLength, $0.maximumBufferBytes) = (1000, 40_000)
        })
        let reads = {
            Part.multi(Array(repeating: .read(.getData, "/"), count: $0), as: .multiRead)
        }
        #expect(harness.keeperClient().ask(reads(600))?.error == 0)
        #expect(harness.keeperClient().ask(reads(700)) == nil)
        #expect(harness.client().ask(reads(600)) == nil)
        let checks = Part.multi(Array(repeating: Part(.check, "/"), count: 100))
        #expect(harness.keeperClient().ask(checks) == nil)
        let ends = harness.notices.compactMap {
            if case .connectionEnded(let ended) = $0 { ended.end } else { nil }
        }
        #expect(
            ends == [
                .longMultiRead(10_517, limit: 10_000), .lengthOutOfBounds(9017, limit: 1000),
                .lengthOutOfBounds(1817, limit: 1000),
            ])
    }

    @Test func `a multiRead answers each read as if it stood alone`() throws {
        let client = family()
        let reads: [Part] = [
            .read(.exists, "/p"), .read(.exists, "/missing"), .read(.getData, "/p/e"),
            .read(.getChildren, "/p"), .read(.getChildren2, "/p"), .list("/p", 0, 2),
            .list("/missing", 0, 0, 1, 1), .list("/p", 0, 0, 1, 1),
        ]
        var expected = ByteBuffer()
        for read in reads {
            let alone = try #require(client.ask(read))
            MultiHeader(type: read.code.rawValue, done: false, error: alone.error).write(
                to: &expected)
            expected.writeBytes(alone.body)
        }
        MultiHeader.end.write(to: &expected)
        #expect(client.ask(.multi(reads, as: .multiRead))?.body == Array(buffer: expected))
        for write in [Part(.delete, "/p/a"), Part(.check, "/p"), Part(.tryRemove, "/p/a")] {
            #expect(client.refusal(of: .multi([write], as: .multiRead)) == .marshallingError)
        }
    }

    @Test func `listings and the parts of a multiRead set watches`() {
        let client = family()
        client.make("/q", "/r")
        let reads: [Part] = [
            .read(.exists, "/new", watch: true), .read(.getData, "/p/a", watch: true),
            .list("/p", 1, 0, 1, 1), .read(.getData, "/r"),
        ]
        client.refusal(of: .multi(reads, as: .multiRead))
        client.refusal(of: .list("/q", 1, 1))
        let other = client.harness.client()
        other.make("/new", "/q/c")
        _ = other.set("/r", "")
        _ = other.delete("/p/a")
        #expect(client.replies().map { $0.event?.path } == ["/new", "/q", "/p/a", "/p"])
    }

    @Test
    func `a subtree's tenant pays for the listings in a multiRead, and its watch limit holds`() {
        var tenant = Tenant(name: "app", scope: .subtree("p"))
        tenant.watches = 1
        let client = family { $0.tenants = [tenant] }
        let before = client.harness.core.tenantUsage[0].usage.requests
        let reads: [Part] = [.list("/p", 1, 2), .read(.getData, "/p/a", watch: true)]
        let reply = client.ask(.multi(reads, as: .multiRead))
        #expect(reply?.hex.hasSuffix(hex("00000004 00 ffffffff ffffffff 01 ffffffff")) == true)
        #expect(client.harness.core.tenantUsage[0].usage.requests == before + 1)
    }

    @Test func `listings with data behind a write hold back later requests`() {
        let client = family()
        client.harness.persistsAtOnce = false
        client.send(.create("/p/new"))
        for _ in 0..<20 { client.send(.list("/p", 0, 0, 1, 1)) }
        #expect(client.harness.core.outstandingCount == 1 + 8)
        client.harness.persist()
        #expect(
            client.replies().dropFirst().map { $0.list?.names.count }
                == Array(repeating: 3, count: 20))
    }
}
