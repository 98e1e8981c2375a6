import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

@Suite(.sessions, .timeLimit(.minutes(5)))
struct CounterTests {
    @Test func `concurrent additions all count, and return distinct sums`() async throws {
        try await withSessions { _, one, other in
            let sums = try await withThrowingTaskGroup(of: [Int64].self) { group in
                for zk in [one, other, one, other] {
                    group.addTask {
                        let counter = SharedCounter(zk, at: "/counters/a")
                        var sums: [Int64] = []
                        for _ in 0..<25 { sums.append(try await counter.add(2)) }
                        return sums
                    }
                }
                return try await group.reduce(into: []) { $0 += $1 }
            }
            #expect(sums.sorted() == Array(stride(from: 2, through: 200, by: 2)))
            #expect(try await one.getData("/counters/a").data == [0, 0, 0, 0, 0, 0, 0, 200])
        }
    }

    @Test func `a counter writes its encoding, and rejects others and overflow`() async throws {
        try await withSession { _, zk in
            let small = SharedCounter(zk, at: "/small", encoding: .int32, seed: 1000)
            #expect(try await small.value() == 1000)
            #expect(try await small.add(-1002) == -2)
            #expect(try await zk.getData("/small").data == [0xff, 0xff, 0xff, 0xfe])
            #expect(try await small.value() == -2)
            let text = SharedCounter(zk, at: "/text", encoding: .text)
            #expect(try await text.add(1234) == 1234)
            #expect(try await zk.getData("/text").text == "1234")
            let large = SharedCounter(zk, at: "/text")
            await #expect(throws: RecipeError.self) { try await large.value() }
            await #expect(throws: RecipeError.self) { try await large.add(1) }
            try await zk.create("/read-by-kazoo")
            let empty = SharedCounter(zk, at: "/read-by-kazoo", encoding: .int32)
            #expect(try await empty.add(Int64(Int32.max)) == Int64(Int32.max))
            await #expect(throws: RecipeError.numbersExhausted("/read-by-kazoo")) {
                try await empty.add(1)
            }
            #expect(try await empty.replace(5, with: 6) == false)
            #expect(try await empty.replace(Int64(Int32.max), with: 6))
            #expect(try await empty.value() == 6)
        }
    }

    @Test func `ids are unique across clients, and cost one write per block`() async throws {
        try await withSessions { _, one, other in
            let ours = IDBlocks(SharedCounter(one, at: "/ids"), size: 100)
            let theirs = IDBlocks(SharedCounter(other, at: "/ids"), size: 100)
            var ids: [Int64] = []
            for _ in 0..<150 {
                ids.append(try await ours.next())
                ids.append(try await theirs.next())
            }
            #expect(Set(ids).count == 300 && ids.min() == 0)
            #expect(try await one.getData("/ids").stat.version == 3)
        }
    }

    @Test func `only one client passes a periodic gate in each period`() async throws {
        try await withSessions { _, one, other in
            let passages = try await withThrowingTaskGroup(of: PeriodicGate.Passage.self) { group in
                for zk in [one, other, one, other] {
                    group.addTask {
                        try await PeriodicGate(zk, at: "/nat", every: .seconds(3600)).pass()
                    }
                }
                return try await group.reduce(into: []) { $0.append($1) }
            }
            #expect(passages.count { $0 == .passed } == 1)
            #expect(try await one.childNames("/nat").isEmpty)
            // What is closed for an hour is open to who asks for less.
            struct Passed: Error {}
            await #expect(throws: Passed.self) {
                try await PeriodicGate(one, at: "/nat", every: .milliseconds(500)).run {
                    throw Passed()
                }
            }
        }
    }

    @Test func `a gate passed on one server is closed on the others`() async throws {
        try await TestingEnsemble.withEnsemble { ensemble in
            var passages: [PeriodicGate.Passage] = []
            for member in ensemble.members {
                try await ZooKeeper.withSession(member.connectString) { zk in
                    let gate = PeriodicGate(zk, at: "/gate", every: .seconds(3600))
                    passages.append(try await gate.pass())
                }
            }
            #expect(passages.count { $0 == .passed } == 1)
            for case .closed(let rest) in passages {
                #expect(rest > .seconds(3000) && rest <= .seconds(3600))
            }
        }
    }
}
