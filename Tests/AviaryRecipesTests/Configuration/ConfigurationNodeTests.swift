import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

@Suite(.sessions, .timeLimit(.minutes(5)))
struct ConfigurationNodeTests {
    private struct Limits: Codable, Hashable {
        var connections: Int
    }

    @Test func `updates arrive in order across a reconnect, up to the newest`() async throws {
        try await withSessions { server, one, other in
            let writer = ConfigurationNode<Int>(one, at: "/root/config-me", codec: .json)
            let reader = ConfigurationNode<Int>(other, at: "/root/config-me", codec: .json)
            #expect(try await reader.load() == nil)
            async let seen = {
                var seen: [Int] = []
                for try await update in reader.updates {
                    guard let value = update?.value else { continue }
                    seen.append(value)
                    if value == 100 { break }
                }
                return seen
            }()
            for value in 1...100 {
                try await writer.store(value)
                if value == 50 { try await server.reconnect(other) }
            }
            let values = try await seen
            #expect(values == values.sorted() && values.last == 100)
            #expect(Set(values).count == values.count)
        }
    }

    @Test func `whenStored waits until a value is written`() async throws {
        try await withSessions { _, one, other in
            let reader = ConfigurationNode<Limits>(one, at: "/limits", codec: .json)
            async let early = reader.whenStored().value
            let writer = ConfigurationNode<Limits>(other, at: "/limits", codec: .json)
            try await writer.store(Limits(connections: 3))
            let found = try await early
            #expect(found == Limits(connections: 3))
            #expect(try await writer.whenStored().value.connections == 3)

            let none = ConfigurationNode<Limits>(one, at: "/none", codec: .json)
            let waiting = Task { try await none.whenStored() }
            waiting.cancel()
            await #expect(throws: ClientError.self) { try await waiting.value }
        }
    }

    @Test func `a store with an outdated version is refused`() async throws {
        try await withSession { _, zk in
            let node = ConfigurationNode<Limits>(zk, at: "/limits", codec: .json)
            try await node.store(Limits(connections: 10))
            let loaded = try #require(try await node.load())
            #expect(loaded.value.connections == 10)
            try await node.store(Limits(connections: 11), ifVersion: loaded.stat.version)
            let error = await #expect(throws: ClientError.self) {
                try await node.store(Limits(connections: 12), ifVersion: loaded.stat.version)
            }
            #expect(error?.refusal == .badVersion)
            #expect(try await node.load()?.value.connections == 11)
        }
    }

    @Test func `an undecodable value fails a load, and updates skip it`()
        async throws
    {
        try await withSession { _, zk in
            let node = ConfigurationNode<Limits>(zk, at: "/limits", codec: .json)
            try await node.store(Limits(connections: 1))
            var updates = node.updates.makeAsyncIterator()
            #expect(try await updates.next()??.value.connections == 1)
            try await zk.setData("/limits", "{connections:2}")
            await #expect(throws: RecipeError.self) { try await node.load() }
            async let next: Void = node.updates.waitFor("it goes on") {
                $0?.value.connections == 3
            }
            try await node.store(Limits(connections: 3))
            try await next
            #expect(try await updates.next()??.value.connections == 3)
            try await zk.delete("/limits")
            let gone = try await updates.next()
            #expect(gone != nil && gone! == nil)
        }
    }
}

extension ConfigurationNode.Versioned: Equatable where Value: Equatable {
    public static func == (left: Self, right: Self) -> Bool {
        left.value == right.value && left.stat == right.stat
    }
}
