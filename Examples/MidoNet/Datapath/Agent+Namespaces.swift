import AviaryClient
import AviaryRecipes
import Datapath
import MidoNetStorage
import Shared

/// Runs containers, haproxy and BIRD, each in a namespace behind a port. Callers hold the exclusive right
/// to do so, and are cancelled before they lose it.
extension Agent {
    static let healthPollInterval = Duration.milliseconds(250)
    private static let maximumQueuedBatches = 256
    private static let restartDelay = Duration.seconds(1)
    /// A command that ends sooner never counts as running, so the scheduler tries another host.
    private static let startupTime = Duration.seconds(1)

    func run(_ container: ServiceContainer, _ publish: @escaping ContainerHost.Report) async throws
    {
        guard let line = container.command.flatMap({ settings.containerCommands[$0] }),
            let port = container.ownPort
        else { throw DatapathError(description: "this host does not have the container's command") }
        // Without the trap, the shell would die of SIGTERM at once, and the namespace with it.
        let command = [
            "env", "MIDONET_CONTAINER=\(container.id)", "sh", "-c", "trap exit TERM\n" + line,
        ]
        try await supervise("container \(container.id)") {
            try await run(command, at: port) { [host] in
                try await Task.sleep(for: Self.startupTime)
                try await publish(ContainerStatus(code: .running, host: host, interface: "eth0"))
                try await untilCancelled()
            }
        } failed: {
            try await publish(ContainerStatus(code: .error, host: host, message: $0))
        }
    }

    func runHAProxy(for pool: Pool) async throws {
        guard let checkPort = pool.checkPort, let store else { return }
        report("\(host): starts haproxy for \(pool.id)")
        defer { report("\(host): stops haproxy for \(pool.id)") }
        try await supervise("haproxy for \(pool.id)") {
            defer { health[pool.id] = nil }
            var members: [Port] = []
            for id in pool.members {
                // An unreadable port gets no status, and no packets either.
                if let port = try await store.readablePort(id) { members.append(port) }
            }
            try await HAProxy.with(members, checkPort: checkPort) { haproxy in
                try await run(haproxy.command, at: pool.monitorPort) {
                    try await self.poll(haproxy.health) { $0.health[pool.id] = $1 }
                }
            }
        }
    }

    /// The daemon has the uplink's address, and gets the packets for that address instead of the router.
    func runBird(for uplink: Port) async throws {
        guard let peering = uplink.peering else { return }
        try await supervise("bird for \(uplink.id)") {
            let (frames, feed) = AsyncStream<[[UInt8]]>.makeStream(
                bufferingPolicy: .bufferingOldest(Self.maximumQueuedBatches))
            try await Bird.with(peering, at: uplink.address) { bird in
                let receive: TAPDevice.Receiver = { feed.yield($0) }
                try await Namespace.with(receive: receive) {
                    [mtu = settings.mtu] namespace, device in
                    ports[uplink.id]?.daemonLink = EthernetLink(machine: uplink.address) {
                        device.send($0)
                    }
                    defer {
                        ports[uplink.id]?.bgp = nil
                        ports[uplink.id]?.daemonLink = nil
                    }
                    try await first(
                        {
                            for await batch in frames {
                                await self.relay(batch, fromDaemonOf: uplink.id)
                            }
                        },
                        { try await self.poll(bird.report) { $0.ports[uplink.id]?.bgp = $1 } },
                        {
                            let end = try await namespace.run(
                                bird.command, address: uplink.address, mtu: mtu,
                                grace: Self.healthPollInterval)
                            throw DatapathError(description: "the daemon ended with \(end)")
                        })
                }
            }
        }
    }

    private func relay(_ frames: [[UInt8]], fromDaemonOf uplink: Port.ID) {
        for frame in frames {
            transmit(try? ports[uplink]?.daemonLink?.receive(frame)?.1.bytes, at: uplink)
        }
    }

    /// Throws if a daemon has not answered for five seconds.
    private func poll<Answer: Sendable>(
        _ ask: @Sendable () async throws -> Answer,
        store: @Sendable (isolated Agent, Answer) -> Void
    ) async throws {
        var answeredAt = ContinuousClock.now
        while true {
            try await Task.sleep(for: Self.healthPollInterval)
            do {
                store(self, try await ask())
                answeredAt = .now
            } catch  where .now < answeredAt + .seconds(5) {
                // It may still be starting.
            }
        }
    }

    /// Restarts `body` until the task is cancelled.
    private func supervise(
        _ name: String, _ body: () async throws -> Void,
        failed: (String) async throws -> Void = { _ in }
    ) async throws {
        while true {
            do {
                try await body()
            } catch {
                try Task.checkCancellation()
                report("\(host): \(name) failed: \(error)")
                try await failed("\(error)")
            }
            try await Task.sleep(for: Self.restartDelay)
        }
    }

    /// Binds the port to this host, and runs the command once the port is up. Throws when it ends.
    private func run(
        _ command: [String], at id: Port.ID,
        beside observer: @escaping @Sendable () async throws -> Void
    ) async throws {
        guard let store else { return }
        let port = try await store.bindServicePort(id, to: host)
        try await Namespace.with(receive: receiver(for: id)) { namespace, device in
            guard interfaces[id] == nil else {
                throw DatapathError(description: "port \(id) is in use")
            }
            interfaces[id] = Interface(Port.serviceInterface, device, of: port)
            defer { interfaces[id] = nil }
            fetch(.isActive(id))
            repeat {
                try await Task.sleep(for: .milliseconds(100))
            } while !isWorking(id) || known[.isActive(id)] as? Bool != true
            // A holder is cancelled at least a quarter of its session timeout before a successor starts.
            let grace = min(settings.failFastTimeout, settings.sessionTimeout) / 8
            try await first(
                observer,
                { [mtu = settings.mtu] in
                    let end = try await namespace.run(
                        command, address: port.address, mtu: mtu, grace: grace)
                    throw DatapathError(description: "the command ended with \(end)")
                })
        }
    }
}

extension ObjectStore {
    fileprivate func readablePort(_ id: Port.ID) async throws -> Port? {
        do {
            return try await get(Port.self, id)
        } catch RecipeError.unreadable {
            return nil
        } catch let error as ClientError where error.refusal == .noAuth {
            return nil
        }
    }

    /// Does without the API lock, which the host that has just failed may hold.
    fileprivate func bindServicePort(_ id: Port.ID, to host: Host.ID) async throws -> Port {
        try await transaction { transaction in
            var port = try await transaction.get(Port.self, id)
            guard port.interface == Port.serviceInterface else {
                throw DatapathError(description: "port \(id) belongs to a machine")
            }
            if port.host != host {
                port.host = host
                try await transaction.update(port)
            }
            return port
        }
    }
}
