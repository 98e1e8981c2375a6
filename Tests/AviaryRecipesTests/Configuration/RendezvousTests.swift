import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

@Suite(.sessions, .timeLimit(.minutes(5)))
struct RendezvousTests {
    enum Part: CaseIterable { case client, master, worker }

    static let orders: [[Part]] = [
        [.client, .master, .worker], [.client, .worker, .master], [.master, .client, .worker],
        [.master, .worker, .client], [.worker, .client, .master], [.worker, .master, .client],
    ]

    @Test(arguments: orders)
    func `a worker gets the master's address in any start order`(order: [Part]) async throws {
        try await withSessions { _, one, other in
            let ours = Rendezvous(one, at: "/jobs/7")
            let theirs = Rendezvous(other, at: "/jobs/7")
            try await withThrowingTaskGroup(of: String?.self) { group in
                for part in order {
                    let (begun, begin) = AsyncStream<Void>.makeStream()
                    group.addTask {
                        begin.finish()
                        switch part {
                        case .client: try await ours.open()
                        case .master: try await ours.fill("10.0.0.1:4000")
                        case .worker: return try await theirs.meet()
                        }
                        return nil
                    }
                    for await _ in begun {}
                    try await one.sync()
                }
                var addresses: [String] = []
                for try await address in group { if let address { addresses.append(address) } }
                #expect(addresses == ["10.0.0.1:4000"])
            }
        }
    }

    @Test func `a worker gets each new address until the rendezvous closes`() async throws {
        try await withSessions { _, one, other in
            let worker = Rendezvous(other, at: "/job")
            let seen = Kept<[String]>([])
            async let following: Void = {
                for try await address in worker.updates { seen.withLock { $0.append(address) } }
            }()
            let client = Rendezvous(one, at: "/job")
            try await client.whileOpen {
                for address in ["a", "b"] {
                    async let met: Void = worker.updates.waitFor("it arrives") { $0 == address }
                    try await client.fill(address)
                    try await met
                    try await eventually("the worker has it") { seen.value.last == address }
                }
            }
            try await worker.untilClosed()
            try await following
            #expect(seen.value == ["a", "b"])
        }
    }
}
