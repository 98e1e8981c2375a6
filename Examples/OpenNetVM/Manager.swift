import AviaryClient
import AviaryRecipes
import OpenNetVMDatastore
import Shared

/// Keeps the datastore up to date with a simulated host, and scales its services.
struct Manager {
    private(set) var registration: Registration
    let host: Host
    /// The minimum time between two scaling decisions for a service.
    var pause = Duration.seconds(10)

    /// Manages a host until the task is cancelled. Each new session registers everything again.
    static func run(_ host: Host, servers: Servers) async throws {
        while !Task.isCancelled {
            do {
                try await servers.withSessionRenewal { try await manage(host, $0) }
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
                for service in Traffic.services {
                    group.addTask { try await host.forward(service, by: Route(zk, to: service)) }
                }
                // Not `waitForAll`, which would keep an error until all have ended.
                for try await _ in group {}
            }
        }
    }

    private mutating func run() async throws {
        while true {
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
        let use = host.statistics(of: service).ringUse
        let isIdle = use < 0.25 && host.instances[service, default: 0] > 1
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
