import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

@Suite(.sessions, .timeLimit(.minutes(5)))
struct OwnedStateTests {
    private let manager = StateKey("manager", .first)
    private let active = StateKey("active", .last)
    private let routes = StateKey("routes", .multiple)

    @Test func `only its owner can change a first-writer key`() async throws {
        try await withSessions { server, one, other in
            let ours = OwnedState(one, at: "/state", namespace: "cluster")
            let theirs = OwnedState(other, at: "/state", namespace: "cluster")
            try await ours.set(manager, of: "Vtep", "1", to: "a")
            try await ours.set(manager, of: "Vtep", "1", to: "b")
            let taken = RecipeError.nameTaken("/state/cluster/Vtep/1/manager")
            await #expect(throws: taken) { try await theirs.set(manager, of: "Vtep", "1", to: "c") }
            await #expect(throws: taken) { try await theirs.remove(manager, of: "Vtep", "1") }
            let value = try await theirs.value(manager, of: "Vtep", "1")
            #expect(value == .init(values: ["b"], owner: one.sessionID))
            try await server.expireSession(one.sessionID)
            try await theirs.set(manager, of: "Vtep", "1", to: "c")
            try await theirs.remove(manager, of: "Vtep", "1")
            try await theirs.remove(manager, of: "Vtep", "1")
            #expect(try await theirs.value(manager, of: "Vtep", "1").values.isEmpty)
        }
    }

    @Test func `a last-writer key changes owner without a gap for readers`() async throws {
        try await withSessions { _, one, other in
            let ours = OwnedState(one, at: "/state", namespace: "h")
            let theirs = OwnedState(other, at: "/state", namespace: "h")
            try await ours.set(active, of: "Port", "1", to: "0")
            async let seen = {
                var seen: [String] = []
                for try await value in ours.updates(active, of: "Port", "1") {
                    seen.append(value.values.first ?? "nothing")
                    if seen.last == "20" { break }
                }
                return seen
            }()
            for number in 1...20 {
                try await (number % 2 == 0 ? ours : theirs)
                    .set(active, of: "Port", "1", to: "\(number)")
            }
            let values = try await seen
            #expect(values.compactMap(Int.init) == values.compactMap(Int.init).sorted())
            #expect(!values.contains("nothing"))
        }
    }

    @Test func `only its owner can remove a value of a multi-value key`() async throws {
        try await withSessions { _, one, other in
            let ours = OwnedState(one, at: "/state", namespace: "h")
            let theirs = OwnedState(other, at: "/state", namespace: "h")
            try await ours.set(routes, of: "Port", "1", to: "10.0.0.0-8")
            try await theirs.set(routes, of: "Port", "1", to: "10.1.0.0-16")
            let both = ["10.0.0.0-8", "10.1.0.0-16"]
            #expect(try await ours.value(routes, of: "Port", "1").values == both)
            await #expect(throws: RecipeError.self) {
                try await ours.remove(routes, of: "Port", "1", "10.1.0.0-16")
            }
            try await ours.set(routes, of: "Port", "1", to: "10.1.0.0-16")
            try await ours.remove(routes, of: "Port", "1", "10.1.0.0-16")
            #expect(try await ours.value(routes, of: "Port", "1").values == ["10.0.0.0-8"])
        }
    }

    @Test func `setting the state of a missing object fails`() async throws {
        try await withSession { _, zk in
            let state = OwnedState(zk, at: "/state", namespace: "h", objects: "/models")
            await #expect(throws: RecipeError.gone("/models/Port/1")) {
                try await state.set(active, of: "Port", "1", to: "up")
            }
            for path in ["/models", "/models/Port", "/models/Port/1"] {
                try await zk.create(Path(path))
            }
            try await state.set(active, of: "Port", "1", to: "up")
            #expect(try await state.value(active, of: "Port", "1").values == ["up"])
        }
    }

    @Test func `only fail-fast keys expire with the fail-fast session`() async throws {
        try await withSessions { server, one, other in
            let state = OwnedState(one, at: "/state", namespace: "h", failFast: other)
            let container = StateKey("container", .last, isFailFast: true)
            try await state.set(container, of: "Host", "h", to: "ready")
            try await state.set(active, of: "Host", "h", to: "alive")
            try await server.expireSession(other.sessionID)
            #expect(try await state.value(container, of: "Host", "h").values.isEmpty)
            #expect(try await state.value(active, of: "Host", "h").values == ["alive"])
        }
    }
}

extension OwnedStateTests {
    @Test func `state updates follow an object's binding to another host`() async throws {
        try await withSessions { _, one, other in
            let first = OwnedState(one, at: "/state", namespace: "host-1")
            let second = OwnedState(one, at: "/state", namespace: "host-2")
            let key = StateKey("active", .last)
            var updates = OwnedState(other, at: "/state", namespace: "ui")
                .updates(key, of: "Port", "1", boundBy: "/binding").makeAsyncIterator()
            #expect(try await updates.next()?.values == [])
            try await first.set(key, of: "Port", "1", to: "up on 1")
            try await one.create("/binding", "host-1")
            #expect(try await updates.next()?.values == ["up on 1"])
            try await second.set(key, of: "Port", "1", to: "up on 2")
            try await first.set(key, of: "Port", "1", to: "busy on 1")
            #expect(try await updates.next()?.values == ["busy on 1"])
            try await one.setData("/binding", "host-2")
            #expect(try await updates.next()?.values == ["up on 2"])
            try await first.remove(key, of: "Port", "1")
            try await second.remove(key, of: "Port", "1")
            #expect(try await updates.next()?.values == [])
            try await one.delete("/binding")
            try await one.create("/binding", "host-2")
            try await second.set(key, of: "Port", "1", to: "back")
            var last: OwnedState.Value?
            while last?.values != ["back"] { last = try await updates.next() }
        }
    }
}
