import AviaryClient
import AviaryRecipes
import AviaryTesting
import Synchronization
import TestSupport
import Testing

@Suite(.sessions, .timeLimit(.minutes(5)))
struct ExclusiveClaimTests {
    private final class Owners: Sendable {
        let now = Atomic(0)
        let terms = Mutex<[Int64]>([])
    }

    @Test func `a claim has one owner at a time, and its tokens increase`() async throws {
        try await withSessions { _, one, other in
            let owners = Owners()
            try await withThrowingTaskGroup(of: Void.self) { group in
                for zk in [one, other, one, other] {
                    group.addTask {
                        for _ in 0..<5 {
                            try await ExclusiveClaim(zk, at: "/switch").run("me") { grant in
                                #expect(owners.now.add(1, ordering: .relaxed).newValue == 1)
                                owners.terms.withLock { $0.append(grant.token) }
                                await Task.yield()
                                owners.now.subtract(1, ordering: .relaxed)
                            }
                        }
                    }
                }
                try await group.waitForAll()
            }
            let terms = owners.terms.withLock { $0 }
            #expect(terms.count == 20 && terms == terms.sorted() && Set(terms).count == 20)
        }
    }

    @Test func `other clients see a claim's owner and its release`() async throws {
        try await withSessions { _, one, other in
            let theirs = ExclusiveClaim(other, at: "/switch")
            try await ExclusiveClaim(one, at: "/switch").run("node-1") { _ in
                try await theirs.owners.waitFor("it has an owner") { $0 == "node-1" }
            }
            try await theirs.owners.waitFor("it has none") { $0 == nil }
        }
    }
}
