import AviaryClient
import TestSupport
import Testing

@Suite(.sessions)
struct SourceCompatibilityTests {
    @Test func `a method reference resolves to the overload for bytes`() async throws {
        try await withTestServer { server in
            try await ZooKeeper.withSession(server.connectString) { zk in
                let create = zk.create
                let setData = zk.setData
                let addAuth = zk.addAuth
                try await addAuth("digest", Array("user:password".utf8))
                _ = try await create("/a", [1], ACL.openToAll, .persistent, nil)
                _ = try await setData("/a", [2], nil)
                #expect(try await zk.getData("/a").data == [2])
            }
        }
    }
}
