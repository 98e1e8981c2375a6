import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

private struct Network: StoredObject, Hashable {
    var id: String
    var name = ""
    var ports: [String] = []
}

private struct Port: StoredObject, Hashable {
    var id: String
    var network: String?
    var host: String?
}

private struct Host: StoredObject, Hashable {
    var id: String
    var ports: [String] = []
}

@Suite(.sessions, .timeLimit(.minutes(5)))
struct ObjectStoreTests {
    private static func store(_ zk: ZooKeeper) -> ObjectStore {
        ObjectStore(
            zk, at: "/models",
            bindings: [
                ObjectBinding(\Network.ports, .cascade, \Port.network, .clear),
                ObjectBinding(\Host.ports, .refuse, \Port.host, .clear),
            ])
    }

    @Test func `changing one end of a reference updates the other`() async throws {
        try await withSession { _, zk in
            let store = Self.store(zk)
            try await store.transaction { transaction in
                try await transaction.create(Network(id: "n", name: "net"))
                try await transaction.create(Host(id: "h"))
                try await transaction.create(Port(id: "p1", network: "n", host: "h"))
                try await transaction.create(Port(id: "p2", network: "n"))
            }
            #expect(try await store.get(Network.self, "n")?.ports == ["p1", "p2"])
            try await store.transaction { transaction in
                var network = try await transaction.get(Network.self, "n")
                network.ports = ["p2"]
                try await transaction.update(network)
            }
            #expect(try await store.get(Port.self, "p1") == Port(id: "p1", network: nil, host: "h"))
            await #expect(throws: ObjectStoreError.inUse(type: "Host", id: "h")) {
                try await store.transaction { try await $0.delete(Host.self, "h") }
            }
            try await store.transaction { try await $0.delete(Port.self, "p1") }
            try await store.transaction { try await $0.delete(Network.self, "n") }
            #expect(try await store.all(Port.self).isEmpty)
            #expect(try await store.get(Host.self, "h") == Host(id: "h"))
        }
    }

    @Test func `an invalid transaction is refused, and changes nothing`() async throws {
        try await withSession { _, zk in
            let store = Self.store(zk)
            try await store.transaction { transaction in
                for id in ["a", "b"] { try await transaction.create(Network(id: id)) }
                try await transaction.create(Port(id: "p", network: "a"))
            }
            await #expect(throws: ObjectStoreError.taken(type: "Port", id: "p")) {
                try await store.transaction { transaction in
                    try await transaction.create(Host(id: "h"))
                    try await transaction.update(Network(id: "b", ports: ["p"]))
                }
            }
            #expect(try await store.get(Host.self, "h") == nil)
            await #expect(throws: ObjectStoreError.missing(type: "Network", id: "x")) {
                try await store.transaction { try await $0.create(Port(id: "q", network: "x")) }
            }
            await #expect(throws: ObjectStoreError.exists(type: "Network", id: "a")) {
                try await store.transaction { try await $0.create(Network(id: "a")) }
            }
            await #expect(throws: ObjectStoreError.missing(type: "Port", id: "q")) {
                try await store.transaction { try await $0.delete(Port.self, "q") }
            }
        }
    }

    @Test func `a transaction runs again after a concurrent change`() async throws {
        try await withSessions { _, one, other in
            try await Self.store(one).transaction { try await $0.create(Network(id: "n")) }
            try await withThrowingTaskGroup(of: Void.self) { group in
                for zk in [one, other, one, other] {
                    group.addTask {
                        for _ in 0..<10 {
                            try await Self.store(zk).transaction(attempts: 1000) { transaction in
                                var network = try await transaction.get(Network.self, "n")
                                network.name += "x"
                                try await transaction.update(network)
                            }
                        }
                    }
                }
                try await group.waitForAll()
            }
            #expect(try await Self.store(one).get(Network.self, "n")?.name.count == 40)
            // Also what was only read must stay as it was.
            await #expect(throws: ObjectStoreError.conflict) {
                try await Self.store(one).transaction(attempts: 2) { transaction in
                    let network = try await transaction.get(Network.self, "n")
                    try await Self.store(other).transaction { inner in
                        try await inner.update(Network(id: "n", name: network.name + "y"))
                    }
                    try await transaction.create(Host(id: network.name))
                }
            }
        }
    }

    @Test(arguments: [false, true])
    func `a transaction runs again if an object that it found missing appears`(writes: Bool)
        async throws
    {
        try await withSessions { _, one, other in
            var answers: [Bool] = []
            try await Self.store(one).transaction { transaction in
                let exists = (try? await transaction.get(Network.self, "n")) != nil
                answers.append(exists)
                if exists { return }
                try await Self.store(other).transaction { try await $0.create(Network(id: "n")) }
                if writes { try await transaction.create(Host(id: "h")) }
            }

            #expect(answers == [false, true])
            #expect(try await Self.store(one).get(Host.self, "h") == nil)
        }
    }

    @Test func `an object that stays missing lets a transaction commit`() async throws {
        try await withSession { _, zk in
            let store = Self.store(zk)
            try await store.transaction(attempts: 1) { transaction in
                for id in ["n", "a/b"] { _ = try? await transaction.get(Network.self, id) }
                try await transaction.create(Host(id: "h"))
            }
            #expect(try await store.all(Network.self).isEmpty)
            #expect(try await store.get(Host.self, "h") == Host(id: "h"))

            // A reader needs no permission to write.
            try await zk.setACL("/models/Network", ACL.readableByAll)
            try await store.transaction(attempts: 1) { _ = try? await $0.get(Network.self, "n") }
        }
    }

    @Test func `an object's updates arrive in order, and end with its deletion`() async throws {
        try await withSessions { _, one, other in
            let store = Self.store(one)
            let reader = Self.store(other)
            await #expect(throws: ObjectStoreError.missing(type: "Network", id: "n")) {
                for try await _ in reader.updates(of: Network.self, "n") {}
            }
            try await store.transaction { try await $0.create(Network(id: "n")) }
            let seen = Kept<[String]>([])
            async let following: Void = {
                for try await network in reader.updates(of: Network.self, "n") {
                    seen.withLock { $0.append(network.name) }
                }
            }()
            try await eventually("the reader has started") { !seen.value.isEmpty }
            try await reader.updates(ofAll: Network.self).waitFor("it is there") { $0.count == 1 }
            for name in ["a", "b", "c"] {
                async let arrives: Void = reader.updates(of: Network.self, "n").waitFor(
                    "it is told"
                ) {
                    $0.name == name
                }
                try await store.transaction { try await $0.update(Network(id: "n", name: name)) }
                try await arrives
            }
            try await eventually("the reader has the newest") { seen.value.last == "c" }
            try await store.transaction { try await $0.delete(Network.self, "n") }
            try await following
            let names = seen.value
            // A slow reader may skip values, but sees them in order.
            #expect(names.count > 1 && names == names.sorted())
        }
    }

    @Test func `readers of an object stay current while others start and stop`()
        async throws
    {
        try await withSessions { _, one, other in
            let store = Self.store(one)
            try await store.transaction { try await $0.create(Network(id: "n", name: "0")) }
            let caughtUp = Kept(0)
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<50 {
                    group.addTask {
                        var last = -1
                        for try await network in store.updates(of: Network.self, "n") {
                            let next = Int(network.name) ?? -1
                            #expect(next > last)
                            last = next
                            if last == 100 { caughtUp.withLock { $0 += 1 } }
                        }
                        #expect(last == 100)
                    }
                }
                for number in 1...100 {
                    let name = "\(number)"
                    // Some leave while the others count on them.
                    let guest = Task {
                        for try await _ in store.updates(of: Network.self, "n") {}
                    }
                    let writer = number % 2 == 0 ? store : Self.store(other)
                    try await writer.transaction {
                        try await $0.update(Network(id: "n", name: name))
                    }
                    // Who begins has at least what this session knows.
                    if number % 2 == 0 {
                        for try await network in store.updates(of: Network.self, "n") {
                            #expect(network.name == name)
                            break
                        }
                    }
                    guest.cancel()
                    _ = await guest.result
                }
                try await store.updates(of: Network.self, "n").waitFor("the last") {
                    $0.name == "100"
                }
                try await eventually("all readers have the last") { caughtUp.value == 50 }
                try await store.transaction { try await $0.delete(Network.self, "n") }
                try await group.waitForAll()
            }
        }
    }

    @Test func `a transaction that throws after an inconsistent read is retried`() async throws {
        struct Link: StoredObject { var id: Int, next: Int? }
        try await withSession { _, zk in
            let store = ObjectStore(zk, at: "/links")
            try await store.transaction {
                try await $0.create(Link(id: 1, next: 2))
                try await $0.create(Link(id: 2, next: nil))
            }
            let last = try await store.transaction { transaction in
                guard let next = try await transaction.get(Link.self, 1).next else { return 1 }
                try await store.transaction {
                    try await $0.update(Link(id: 1, next: nil))
                    try await $0.delete(Link.self, 2)
                }
                return try await transaction.get(Link.self, next).id
            }
            #expect(last == 1)
        }
    }
}
