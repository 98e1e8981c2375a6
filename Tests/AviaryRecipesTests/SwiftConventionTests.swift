import AviaryClient
import AviaryRecipes
import AviaryTesting
import Foundation
import TestSupport
import Testing

@Suite(.sessions, .timeLimit(.minutes(2)))
struct SwiftConventionTests {
    private actor Ledger {
        var tokens: [Int64] = []

        func record(_ zk: ZooKeeper) async throws {
            try await Lock(zk, at: "/lock").withLock { grant in
                self.preconditionIsolated()
                self.tokens.append(grant.token)
            }
        }
    }

    private struct Settings: Codable, Equatable {
        var url = URL(string: "https://example.com/a?b=c")
        var key = Data([1, 2])
        var price = Decimal(string: "1.5")
    }

    @Test func `a lock's body can change the calling actor's state`() async throws {
        try await withSession { _, zk in
            let ledger = Ledger()
            try await ledger.record(zk)
            #expect(await ledger.tokens.count == 1)
        }
    }

    @Test func `the JSON codec and Foundation decode each other's output`() throws {
        let codec = Codec<Settings>.json
        #expect(try codec.decode(Array(JSONEncoder().encode(Settings()))) == Settings())
        #expect(
            try JSONDecoder().decode(Settings.self, from: Data(codec.encode(Settings())))
                == Settings())
    }

    @Test func `values stored by earlier releases are still decoded`() throws {
        let stored = """
            {"url":{"relative":"https://example.com/a?b=c"},"key":[1,2],"price":{"exponent":-1,"length":1,
            "isNegative":false,"isCompact":true,"mantissa":[15,0,0,0,0,0,0,0]}}
            """
        #expect(try Codec<Settings>.json.decode(Array(stored.utf8)) == Settings())
    }

    @Test func `a service starts again after an expiry, and ends with its own error`() async throws
    {
        struct Done: Error {}
        try await TestingServer.withServer { server in
            let sessions = Kept<Set<SessionID>>([])
            await #expect(throws: Done.self) {
                try await ZooKeeper.withSessionRenewal(
                    server.connectString
                ) { zk in
                    try await zk.waitUntilConnected()
                    sessions.withLock { _ = $0.insert(zk.sessionID) }
                    if sessions.value.count == 3 { throw Done() }
                    try await server.expireSession(zk.sessionID)
                    try await untilCancelled()
                }
            }
            #expect(sessions.value.count == 3)
        }
    }
}
