import AviaryClient
import AviaryRecipes
import AviaryTesting
import Programs
import Synchronization
import Testing

@testable import MidoNet
@testable import MidoNetStorage

/// Who works on what at this moment.
private final class Work: Sendable {
    private let workers = Mutex<[String: (name: String, grant: Grant)]>([:])

    /// Until the task is cancelled; the test fails if another's grant is still valid. That one's task may
    /// end a moment later, since closing a session does not wait for it.
    func work(on thing: String, _ worker: String, _ grant: Grant) async throws {
        let other = workers.withLock { $0.updateValue((worker, grant), forKey: thing) }
        #expect(other?.grant.isValid != true, "\(thing) has two")
        defer { workers.withLock { if $0[thing]?.name == worker { $0[thing] = nil } } }
        try await untilCancelled()
    }

    var now: [String: String] { workers.withLock { $0.mapValues(\.name) } }
}

struct VTEPControllerTests {
    @Test func `every VTEP gets an owner, and a new one when its owner leaves`() async throws {
        try await TestingServer.withServer { server in
            let work = Work()
            try await Fleet.withHosts(3, server.connectString) { zk, node in
                try await VTEPController(zk: zk, node: node, root: "/midonet").run { vtep, grant in
                    try await work.work(on: vtep.id, node, grant)
                }
            } _: { sessions in
                let store = sessions[2].topology
                try await store.transaction { transaction in
                    for id in 1...9 {
                        try await transaction.create(VTEP(id: "\(id)", managementAddress: ""))
                    }
                }
                try await eventually("each has a node") { work.now.count == 9 }
                await sessions[0].close()
                try await eventually("others have those of the one that is gone") {
                    work.now.count == 9 && !work.now.values.contains("host-0")
                }
                try await store.transaction { try await $0.delete(VTEP.self, "5") }
                try await eventually("one is let go") { work.now.count == 8 }
            }
        }
    }
}
