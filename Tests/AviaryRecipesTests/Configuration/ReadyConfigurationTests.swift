import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

@Suite(.sessions, .timeLimit(.minutes(5)))
struct ReadyConfigurationTests {
    /// Large enough for many transactions; every entry says which configuration it is of.
    private static func entries(_ number: Int, count: Int = 60) -> [String: [UInt8]] {
        var entries: [String: [UInt8]] = [:]
        for name in 0..<count + number % 3 {
            entries["entry-\(name)"] = [UInt8](repeating: UInt8(number), count: 20_000)
        }
        return entries
    }

    @Test func `a reader never sees a mix of two configurations`() async throws {
        try await withSessions { _, one, other in
            let writer = ReadyConfiguration(one, at: "/app/config")
            let reader = ReadyConfiguration(other, at: "/app/config")
            #expect(try await reader.snapshot() == nil)
            async let seen = {
                var seen: [Int] = []
                for try await snapshot in reader.updates {
                    let number = Int(snapshot.entries["entry-0"]?.first ?? 0)
                    #expect(snapshot.entries == Self.entries(number))
                    seen.append(number)
                    if number == 10 { break }
                }
                return seen
            }()
            for number in 1...10 { try await writer.publish(Self.entries(number)) }
            let numbers = try await seen
            #expect(numbers == numbers.sorted() && numbers.last == 10)
        }
    }

    @Test func `concurrent publishers leave one complete configuration`() async throws {
        try await withSessions { _, one, other in
            let ours = ReadyConfiguration(one, at: "/c")
            let theirs = ReadyConfiguration(other, at: "/c")
            for round in 0..<5 {
                async let first: Void = ours.publish(Self.entries(2 * round))
                async let second: Void = theirs.publish(Self.entries(2 * round + 1))
                _ = try await (first, second)
                let snapshot = try #require(try await ours.snapshot())
                let number = Int(snapshot.entries["entry-0"]?.first ?? 0)
                #expect(number / 2 == round && snapshot.entries == Self.entries(number))
            }
        }
    }

    @Test
    func `a deposed leader cannot publish, and a partial publication reads as nil`()
        async throws
    {
        try await withSession { _, zk in
            let configuration = ReadyConfiguration(zk, at: "/c")
            try await zk.create("/leader")
            try await configuration.publish(["a": [1]], holding: "/leader")
            let old = try await configuration.snapshot()
            try await zk.delete("/leader")
            let error = await #expect(throws: ClientError.self) {
                try await configuration.publish(["a": [2]], holding: "/leader")
            }
            #expect(error?.refusal == .noNode && error?.path == "/leader")
            #expect(try await configuration.snapshot() == old)
            // As a leader leaves it that crashes in the middle.
            try await zk.delete("/c/ready")
            #expect(try await configuration.snapshot() == nil)
        }
    }
}
