import AviaryClient
import AviaryRecipes
import Glibc
import Synchronization

/// The service on the manual's page about recovery, for `Scripts/campaign service-faults`. It
/// prints a line for everything that it does.
///
/// `ManualTests` checks that `run` is the page's code, apart from `gatePeriod` and `report`.
@main
struct RecipeService {
    private static let lastTerm = Atomic<Int64>(0)

    let address: String
    let servers: String
    let gatePeriod = Duration.milliseconds(500)

    static func main() async throws {
        let arguments = CommandLine.arguments
        guard arguments.count == 4, arguments[2] == "--server" else {
            print("usage: RecipeService ADDRESS --server HOSTS")
            exit(2)
        }
        try await RecipeService(address: arguments[1], servers: arguments[3]).run()
    }

    private func run() async throws {
        // page: Recovery.md
        var configuration = ClientConfiguration()
        configuration.skipUnreadableNodes { path in print("not allowed to read \(path)") }
        try await ZooKeeper.withSessionRenewal(
            servers, repeatable: true, configuration: configuration
        ) { zk in
            let registry = ServiceRegistry(zk, at: "/app/discovery")
            try await registry.withInstance(ServiceInstance("web", address: address, port: 8080)) {
                _ in
                try await withThrowingDiscardingTaskGroup { group in
                    group.addTask {
                        try await zk.withRetries(.includingLostLocks) {
                            try await LeaderLatch(zk, at: "/app/leader").run { grant in
                                try await zk.ensurePath("/app/plan")
                                while true {
                                    var multi = Multi()
                                    grant.fence(&multi)
                                    multi.setData(
                                        "/app/plan", try await nextPlan(term: grant.token))
                                    try await zk.withRetries { try await zk.multi(multi) }
                                }
                            }
                        }
                    }
                    group.addTask {
                        let letters = DistributedQueue(zk, at: "/app/letters")
                        try await zk.withRetries(.includingLostLocks) {
                            while true {
                                try await letters.withNext(takenAt: "/app/letters-taken") {
                                    letter in
                                    try await send(letter)
                                }
                                do {
                                    try await SharedCounter(zk, at: "/app/sent").add(1)
                                    report("counted")
                                } catch RecipeError.outcomeUnknown {
                                    // Counted once or not at all. A retry could count it twice.
                                    report("unknown")
                                }
                            }
                        }
                    }
                    group.addTask {
                        try await PeriodicGate(zk, at: "/app/nightly", every: gatePeriod).run {
                            try await removeOldEntries()
                        }
                    }
                    group.addTask {
                        try await registry.withProvider(of: "web") { provider in
                            for try await instances in provider.updates { apply(instances) }
                        }
                    }
                    group.addTask {
                        try await TreeCache.withCache(zk, of: "/app/routes") {
                            cache in
                            for try await update in cache.updates { apply(update.snapshot) }
                        }
                    }
                }
            }
        }
        // end
    }

    private func nextPlan(term: Int64) async throws -> String {
        if Self.lastTerm.exchange(term, ordering: .relaxed) != term { report("term \(term)") }
        try await Task.sleep(for: .milliseconds(50))
        return "\(term)"
    }

    private func send(_ letter: String) async throws { report("sent \(letter)") }

    private func removeOldEntries() async throws { report("gate") }

    private func apply(_ service: ServiceInstances) {
        report(view: "instances", service.enabled.map(\.id), unreadable: service.unreadable.count)
    }

    private func apply(_ snapshot: TreeCache.Snapshot) {
        let routes = snapshot.nodes.values.map { "\($0.path.lastComponent)=\($0.text)" }
        report(
            view: "routes", snapshot.isStale ? ["stale"] : routes,
            unreadable: snapshot.unreadable.count)
    }

    private func report(view: String, _ entries: [String], unreadable: Int) {
        report("\(view) \(unreadable) \(entries.joined(separator: " "))")
    }

    private func report(_ line: String) {
        print(line)
        fflush(nil)
    }
}
