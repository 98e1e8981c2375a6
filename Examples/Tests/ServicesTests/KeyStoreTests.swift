import AviaryClient
import AviaryTesting
import Programs
import Testing

@testable import KeyStore

struct KeyStoreTests {
    @Test func `only the owner writes keys, and a revoked key leaves the cache`() async throws {
        try await TestingServer.withServer { server in
            try await ZooKeeper.withSession(server.connectString) { owner in
                try await ZooKeeper.withSession(server.connectString) { reader in
                    try await check(owner, reader)
                }
            }
        }
    }

    @Test(.timeLimit(.minutes(1)))
    func `a verifier runs as a process of its own, and publishes nothing`() async throws {
        try await withServer { server, zk in
            let arguments = ["--server", server.connectString, "--role", "verifier"]
            try await Program.withProgram("KeyStore", arguments) { verifier in
                try await KeyOwner(zk, user: "alice", password: "secret").publish("laptop", "key 1")
                try await verifier.waitUntilWritten("/keys/alice/laptop version 0: key 1")
                #expect(try await zk.getChildren(keysPath) == ["alice"])
            }
        }
    }

    private func check(_ owner: ZooKeeper, _ reader: ZooKeeper) async throws {
        let alice = try await KeyOwner(owner, user: "alice", password: "secret")
        try await alice.publish("laptop", "key 1")
        let mallory = try await KeyOwner(reader, user: "alice", password: "guess")
        for change in [
            { try await mallory.publish("laptop", "key 0") },
            { try await mallory.publish("phone", "key 0") },
            { try await mallory.revoke("laptop") },
        ] {
            let error = await #expect(throws: ClientError.self) { try await change() }
            #expect(error?.refusal == .noAuth)
        }

        let ring = KeyRing(reader)
        let following = Task { try await ring.follow() }
        #expect(try await ring.key("laptop", of: "alice") == "key 1")
        for number in 2...20 {
            try await alice.publish("laptop", "key \(number)")
            // Any answer that is newer than the change will do.
            try await reader.sync()
            #expect(try await ring.key("laptop", of: "alice") == "key \(number)")
        }
        try await alice.revoke("laptop")
        try await reader.sync()
        #expect(try await ring.key("laptop", of: "alice") == nil)
        following.cancel()
        _ = await following.result

        let error = await #expect(throws: ClientError.self) {
            try await alice.publish("big", String(repeating: "k", count: 1 << 20))
        }
        #expect(error?.outcome == .notDone)
    }
}
