import AviaryClient
import AviaryRecipes
import ServiceLifecycle

struct Scheduler: Service {
    let zk: ZooKeeper
    let work: @Sendable (Grant) async throws -> Void

    func run() async throws {
        do {
            try await cancelWhenGracefulShutdown {
                try await LeaderLatch(zk, at: "/scheduler").run { try await work($0) }
            }
        } catch  where Task.isShuttingDownGracefully {
            // Throwing would fail the group, and cancel the services that have yet to drain.
        }
    }
}
