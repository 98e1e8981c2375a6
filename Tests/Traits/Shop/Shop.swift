import AviaryClient
import AviaryRecipes
import Foundation
import Logging
import ServiceLifecycle

@main
struct Shop {
    static func main() async {
        let servers = CommandLine.arguments.dropFirst().first ?? "127.0.0.1:2181"
        let logger = Logger(label: "shop")

        var configuration = ClientConfiguration()
        configuration.requestTimeout = .seconds(2)
        // Wait for the ensemble, even if it is down at the start.
        configuration.firstConnectionTimeout = nil
        let coordination = ZooKeeperService(servers, configuration: configuration, logger: logger) {
            zk in
            try await LeaderLatch(zk, at: "/shop/leader").run { grant in
                try await lead(zk, grant, logger)
            }
        }

        // A group stops its last service first, so the handlers finish while the session is open.
        var group = ServiceGroupConfiguration(
            services: [coordination, Orders(coordination: coordination, logger: logger)],
            gracefulShutdownSignals: [.sigterm, .sigint], logger: logger)
        group.maximumGracefulShutdownDuration = .seconds(5)
        do {
            try await ServiceGroup(configuration: group).run()
        } catch {
            logger.error("cannot continue", metadata: ["error": "\(error)"])
            exit(1)
        }
    }
}

/// The leader's task. It is cancelled when the lead is lost, and in a shutdown.
func lead(_ zk: ZooKeeper, _ grant: Grant, _ logger: Logger) async throws {
    @Sendable func save(_ status: String) async throws {
        var multi = Multi()
        grant.fence(&multi)
        multi.setData("/shop/status", status)
        try await zk.multi(multi)
    }

    logger.info("leading", metadata: ["term": "\(grant.token)"])
    try await zk.withRetries { try await zk.ensurePath("/shop/status") }
    do {
        while true {
            try await zk.withRetries { try await save("open") }
            try await Task.sleep(for: .seconds(1))
        }
    } catch  where Task.isCancelled {
        // Requests of a cancelled task fail, so the final write needs a task of its own.
        let write = Task {
            try await zk.withRetries(RetryPolicy(maximumAttempts: 2)) { try await save("closed") }
        }
        if case .failure(let error) = await write.result {
            logger.warning("the final write has failed", metadata: ["error": "\(error)"])
        }
        throw error
    }
}

/// Stands in for your web server: it gets two requests a second, and finishes them before it stops.
struct Orders: Service {
    let coordination: ZooKeeperService
    let logger: Logger

    func run() async {
        await withDiscardingTaskGroup { handlers in
            while !Task.isShuttingDownGracefully, !Task.isCancelled {
                handlers.addTask { await handle(order: .random(in: 1...10)) }
                try? await Task.sleep(for: .milliseconds(500))
            }
        }
    }

    /// A request handler. Its errors fail the request, and not the group.
    func handle(order: Int) async {
        do {
            try await coordination.withSession { zk in
                try await Lock(zk, at: "/shop/orders/\(order)").withLock(timeout: .seconds(2)) {
                    _ in
                    try await Task.sleep(for: .milliseconds(100))  // Your work.
                }
            }
            logger.info("shipped", metadata: ["order": "\(order)"])
        } catch {
            logger.warning("failed", metadata: ["order": "\(order)", "error": "\(error)"])
        }
    }
}
