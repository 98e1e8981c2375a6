import AviaryClient
import AviaryRecipes
import OpenNetVMDatastore
import Shared

/// Keeps the datastore up to date with a host, and scales its services.
struct Manager {
    private static let linkPollInterval = Duration.milliseconds(200)

    private(set) var registration: Registration
    let host: Host
    /// The minimum time between two scaling decisions for a service.
    var pause = Duration.seconds(10)

    /// Manages a host until the task is cancelled. Each new session registers everything again.
    ///
    /// While its link is down, the host is not registered and works alone.
    static func run(_ host: Host, servers: Servers) async throws {
        while !Task.isCancelled {
            do {
                while !host.hasLink { try await Task.sleep(for: linkPollInterval) }
                try await first(
                    { try await servers.withSessionRenewal { try await manage(host, $0) } },
                    { while host.hasLink { try await Task.sleep(for: linkPollInterval) } })
                host.use(nil)
            } catch let error as ClientError where error.refusal == .noNode {
                // One of its nodes was deleted by hand.
            }
        }
    }

    private static func manage(_ host: Host, _ zk: ZooKeeper) async throws {
        try await Registration.withManager(zk, address: host.address) { registration in
            let registration = registration
            try await withThrowingTaskGroup { group in
                group.addTask {
                    var manager = Manager(registration: registration, host: host)
                    try await manager.run()
                }
                group.addTask { try await Placement.follow(zk, host.use) }
                // Not `waitForAll`, which would keep an error until all have ended.
                for try await _ in group {}
            }
        }
    }

    private mutating func run() async throws {
        while true {
            host.measure()
            try await work()
            try await Task.sleep(for: .seconds(1))
        }
    }

    private mutating func work() async throws {
        do {
            try await help()
            try await register()
            for service in host.instances.keys { try await scale(service) }
            try await publish()
        } catch let error as ClientError
            where error.code == .connectionLost && error.outcome == .notDone
        {
            // The session goes on, and so does this.
        } catch RecipeError.outcomeUnknown {
            // At worst an instance is not started that will be asked for again.
        }
    }

    mutating func register() async throws { try await registration.register(host.instances) }

    mutating func publish() async throws { try await registration.publish(host.statistics) }

    /// Starts the instances that other managers have requested.
    func help() async throws { try await registration.takeRequests(host.start) }

    /// Adds an instance of a busy service, or stops one of an idle service.
    mutating func scale(_ service: Int) async throws {
        let all = (0..<host.instances[service, default: 0]).map {
            host.statistics(of: service, instance: $0 + 1)
        }
        let use = all.map(\.ringUse).max() ?? 0
        // Rings stay empty until a function is saturated, so they do not show whether fewer would do.
        let work = all.reduce(0) { $0 + ($1.busy ?? 0) }
        let isIdle = use < 0.25 && work < 0.75 * Double(all.count - 1)
        guard use >= 0.7 || isIdle, try await registration.mayScale(service, every: pause) else {
            return
        }
        if isIdle {
            host.stop(service)
        } else if host.freeCores > 0 {
            host.start(service)
        } else {
            try await registration.requestInstance(of: service)
        }
    }
}
