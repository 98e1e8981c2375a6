import AviaryClient
import AviaryRecipes
import TestSupport
import Testing

@Suite(.sessions, .timeLimit(.minutes(2)))
struct BusyStoreTests {
    private struct Account: StoredObject {
        var id: Int
        var balance: Int
    }

    private static let accountCount = 200

    private func path(_ id: Int) -> Path { "/store/Account/\(id)" }

    /// Transfers without a pause. Each transaction also opens an account, and closes the previous one.
    private func transfer(_ zk: ZooKeeper) async throws {
        var balances = Array(repeating: 0, count: Self.accountCount)
        var writes: [Pending<MultiResults>] = []
        for step in 0... {
            var multi = Multi()
            let (source, target) = (step * 7 % balances.count, (step * 7 + 1) % balances.count)
            balances[source] -= step
            balances[target] += step
            for id in [source, target] {
                multi.setData(
                    path(id), try Codec.json.encode(Account(id: id, balance: balances[id])))
            }
            if step % 50 == 0 {
                let id = balances.count + step / 50
                multi.create(path(id + 1), try Codec.json.encode(Account(id: id + 1, balance: 0)))
                multi.delete(path(id))
            }
            writes.append(zk.submit(.multi(multi)))
            if writes.count == 4 { _ = try await writes.removeFirst().value }
        }
    }

    @Test func `all objects are read consistently while writes never pause`() async throws {
        try await withSessions { _, writer, reader in
            try await writer.ensurePath("/store/Account")
            var multi = Multi()
            for id in 0...Self.accountCount {
                multi.create(path(id), try Codec.json.encode(Account(id: id, balance: 0)))
            }
            try await writer.multi(multi)
            func check(_ accounts: [Account]) {
                #expect(accounts.count == Self.accountCount + 1)
                #expect(accounts.reduce(0) { $0 + $1.balance } == 0)
            }
            try await withTask {
                try await transfer(writer)
            } _: { _ in
                let store = ObjectStore(reader, at: "/store")
                for _ in 0..<3 { check(try await store.all()) }
                for try await accounts in store.updates(ofAll: Account.self).prefix(20) {
                    check(accounts)
                }
            }
        }
    }
}
