import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct ACLInheritanceTests {
    private static let own = [ACL(.all, "ip", "127.0.0.1")]
    private static let other = own + [ACL(.read, "ip", "10.0.0.1")]

    /// A server on which `/app` has the ACL `own`.
    private static func server(
        inheriting paths: [Path] = ["/app"], _ change: (inout ServerSettings) -> Void = { _ in }
    ) -> (CoreHarness, TestClient) {
        let harness = CoreHarness {
            $0.aclInheritance = ACLInheritance(paths)
            change(&$0)
        }
        let client = harness.keeperClient()
        #expect(client.refusal(of: .create("/app", acl: own)) == nil)
        return (harness, client)
    }

    private static func setACL(_ path: String, _ acl: [ACL]) -> Part {
        Part(.setACL) { SetACLRequest(path: Path(path), acl: acl, version: -1).write(to: &$0) }
    }

    @Test func `every kind of create gets its parent's ACL, and the log has that ACL`() {
        let (harness, client) = Self.server()
        let creates: [Part] = [
            .create("/app/plain"), .create("/app/two", as: .create2),
            .create("/app/ephemeral", flags: 1), .create("/app/s-", flags: 2),
            .create("/app/container", as: .createContainer, flags: 4), .ensure("/app/keeper"),
            Part(.createTTL) {
                $0.writeCreate("/app/ttl", flags: 5)
                $0.writeInteger(Int64(60_000))
            },
            .multi([.create("/app/m"), .create("/app/m/n")]),
        ]
        for create in creates { #expect(client.refusal(of: create) == nil) }

        var replayed = DataTree(hashSeed: 1, extendedTypes: true)
        for entry in harness.appended { replayed.apply(entry.header, entry.txn) }
        let expected = [[ACL]](repeating: Self.own, count: 10)
        #expect(harness.core.tree.snapshot.acls(within: "/app") == expected)
        #expect(replayed.snapshot.acls(within: "/app") == expected)

        let stranger = harness.client(host: "10.0.0.2")
        #expect(stranger.get("/app/m/n")?.error == ZooKeeperError.noAuth.rawValue)
    }

    @Test(arguments: [false, true])
    func `a top-level node is private to its creator only below a closed root`(isClosed: Bool) {
        let (harness, client) = Self.server(inheriting: [.root])
        let user = Identity(scheme: "x509", id: "CN=bob")
        harness.core.identify(client.id, as: [user])
        let own = [ACL(.all, user.scheme, user.id)]
        if isClosed {
            #expect(client.refusal(of: Self.setACL("/", own + ACL.readableByAll)) == nil)
        }

        #expect(client.refusal(of: .multi([.create("/new"), .create("/new/a")])) == nil)
        #expect(client.refusal(of: .create("/shown", acl: ACL.readableByAll)) == nil)
        let expected = isClosed ? own : ACL.openToAll
        #expect(harness.core.tree.snapshot.acls(within: "/new") == [expected, expected])
        #expect(harness.core.tree.snapshot.acls(within: "/shown") == [ACL.readableByAll])
    }

    @Test(
        arguments: [
            ([], false), (["/app"], true), (["/"], true), (["/x", "/app/a"], true),
            (["/ap"], false), (["/app/a/b"], false), (["/app/ab"], false),
        ] as [([Path], Bool)])
    func `only a node below a listed path inherits`(paths: [Path], inherits: Bool) {
        let (harness, client) = Self.server(inheriting: paths)
        client.refusal(of: .create("/app/a", acl: Self.own))
        client.make("/app/a/b")
        #expect(harness.acl(of: "/app/a/b") == (inherits ? Self.own : ACL.openToAll))
    }

    @Test func `any other ACL, and setACL, are taken as given`() {
        let (harness, client) = Self.server()
        let nearlyOpen = [ACL([.read, .write, .create, .delete], "world", "anyone")]
        client.refusal(of: .create("/app/nearly", acl: nearlyOpen))
        client.refusal(of: .create("/app/more", acl: ACL.openToAll + Self.own))
        client.make("/app/opened")
        client.refusal(of: Self.setACL("/app/opened", ACL.openToAll))
        client.make("/app/opened/child")

        #expect(harness.acl(of: "/app/nearly") == nearlyOpen)
        #expect(harness.acl(of: "/app/more") == ACL.openToAll + Self.own)
        #expect(harness.acl(of: "/app/opened/child") == ACL.openToAll)
    }

    @Test func `a create inherits from its parent as the writes before it will leave that`() {
        let (harness, client) = Self.server()
        harness.persistsAtOnce = false
        let writes: [Part] = [
            .create("/app/a"), Self.setACL("/app", Self.other), .create("/app/a/b"),
            .create("/app/c"), .multi([.create("/app/c/undone"), Part(.check, "/missing")]),
            Self.setACL("/app/c", Self.own), .create("/app/c/d"),
        ]
        for write in writes { client.send(write) }

        // Apply them one at a time, with a further create behind each.
        for (index, zxid) in harness.unpersisted.enumerated() {
            harness.step(.persisted(zxid))
            client.send(.create("/app/a/b/\(index)"))
        }
        harness.persist()

        #expect(Set(harness.core.tree.snapshot.acls(within: "/app/a")) == [Self.own])
        #expect(harness.core.tree.snapshot.acls(within: "/app/a").count == 2 + writes.count)
        #expect(harness.acl(of: "/app/c/d") == Self.own)
        #expect(harness.acl(of: "/app/c/undone") == nil)
        harness.persistsAtOnce = true
        client.make("/app/e")
        #expect(harness.acl(of: "/app/e") == Self.other)
        harness.core.checkInvariants()
    }

    @Test(arguments: [(0, nil), (1, .marshallingError)] as [(Int, ZooKeeperError?)])
    func `an inherited ACL may fill a transaction, but not exceed its limit`(
        excess: Int, refusal: ZooKeeperError?
    ) throws {
        let (harness, client) = Self.server { $0.maximumTransactionBytes = 1000 }
        client.refusal(of: .create("/app/a"))
        var entry = ByteBuffer()
        try #require(harness.appended.last).write(to: &entry)
        let spare = 1000 - entry.readableBytes

        let data = String(repeating: "x", count: spare + excess)
        #expect(client.refusal(of: .create("/app/b", data)) == refusal)
    }

    @Test(arguments: [(1, 50), (1000, 3)])
    func `a large inherited ACL counts against the write window`(entries: Int, admitted: Int) {
        let (harness, client) = Self.server { $0.writeWindowBytes = 50_000 }
        let acl =
            Self.own
            + (1..<entries).map { ACL(.read, "ip", ByteString("10.0.\($0 / 256).\($0 % 256)")) }
        client.refusal(of: Self.setACL("/app", acl))

        harness.persistsAtOnce = false
        for index in 0..<50 { client.send(.create("/app/\(index)")) }
        #expect(harness.unpersisted.count == admitted)

        harness.persistsAtOnce = true
        harness.persist()
        #expect(client.replies().map(\.error) == [Int32](repeating: 0, count: 50))
        harness.core.checkInvariants()
    }

    @Test func `until a new tree has its ACLs, no ordinary client gets a session`() throws {
        let harness = CoreHarness()
        harness.core.awaitsInitialTree = true
        let early = try #require(harness.connect())
        early.shake()
        #expect(early.connectResponse() == nil && early.isClosed)

        harness.core.awaitsInitialTree = false
        #expect(harness.client().exists("/")?.error == 0)
    }

    @Test func `nodes keep their own ACLs while similar ones come and go`() {
        let (harness, client) = Self.server(inheriting: [])
        let lists = [
            Self.own, [ACL(.read, "ip", "127.0.0.1")], [ACL(.all, "ip", "127.0.0.2")], Self.other,
            Self.own, Self.own,
        ]
        for round in 0..<2 {
            for (index, list) in lists.enumerated() {
                client.refusal(of: .create("/n\(index)", acl: list))
                #expect(harness.acl(of: Path("/n\(index)")) == list)
                if round == 0 { #expect(client.delete("/n\(index)")?.error == 0) }
            }
        }
        harness.core.checkInvariants()
    }

    @Test func `open nodes are counted in the whole tree, and named by their tops`() {
        let (harness, client) = Self.server(inheriting: [])
        client.make("/app/old", "/app/old/child", "/app/older", "/elsewhere")
        client.refusal(of: .create("/app/closed", acl: Self.own))
        client.refusal(of: .create("/app/closed/read", acl: Self.own + ACL.readableByAll))
        for path in ["/zookeeper/quota", "/zookeeper", "/"] {
            client.refusal(of: Self.setACL(path, Self.own))
        }

        let open = OpenNodes(
            in: harness.core.tree.snapshot, inheriting: ACLInheritance(["/app", "/job"]))
        #expect(open.count == 5 && open.missing == ["/job"])
        #expect(Set(open.tops) == ["/app/old", "/app/older", "/app/closed/read", "/elsewhere"])
    }

    @Test func `a root and a member list that clients can only read are not open`() {
        let (harness, client) = Self.server(inheriting: ["/"])
        let everything = ACLInheritance(["/"])
        let atFirst = OpenNodes(in: harness.core.tree.snapshot, inheriting: everything)
        #expect(atFirst.tops == ["/", "/zookeeper", "/zookeeper/quota"])

        for path in ["/", "/zookeeper", "/zookeeper/quota"] {
            client.refusal(of: Self.setACL(path, Self.own + ACL.readableByAll))
        }
        let open = OpenNodes(in: harness.core.tree.snapshot, inheriting: everything)
        #expect(open.tops == ["/zookeeper/quota"])
    }
}

extension CoreHarness {
    fileprivate func acl(of path: Path) -> [ACL]? {
        core.tree.find(path).map { core.tree.acl(of: $0) }
    }
}

extension TreeSnapshot {
    fileprivate func acls(within top: Path) -> [[ACL]] {
        var found: [[ACL]] = []
        forEachNode { path, node in
            if Path(path).isWithin(top) { found.append(acls[node.acl]) }
        }
        return found
    }
}
