import AviaryClient
import AviaryRecipes
import MidoNetStorage
import Shared

/// What a host does besides moving packets.
extension Agent {
    /// Runs this host's containers and BGP sessions until their session has expired. It is another one
    /// than the agent's, with a short timeout, since other hosts must soon take their place.
    func runFailFastServices(_ store: ObjectStore) async throws {
        do {
            try await servers.with(sessionTimeout: settings.failFastTimeout).withSession { zk in
                try await first(
                    { try await self.runContainers(zk) },
                    { try await self.runUplinks(peered: true, zk, store) })
            }
        } catch let error as ClientError where error.code == .sessionExpired {
        } catch is SessionGuard.Loss {}
    }

    private func runContainers(_ zk: ZooKeeper) async throws {
        let names = settings.containerCommands.keys.sorted()
        let capacity = ContainerCapacity(commands: names.isEmpty ? nil : names)
        try await ContainerHost(zk: zk, host: host, root: root, capacity: capacity).run {
            [host, report] container, publish in
            report("\(host): starts container \(container.id)")
            defer { report("\(host): stops container \(container.id)") }
            if container.command != nil { return try await self.run(container, publish) }
            try await publish(ContainerStatus(code: .running, host: host))
            try await untilCancelled()
        }
    }

    /// Checks the members of pools, if no other host does. Without haproxy, a member is healthy while its
    /// port is up.
    func monitorPools(_ zk: ZooKeeper, _ store: ObjectStore, _ state: OwnedState) async throws {
        var monitor = HealthMonitor(zk: zk, host: host, root: root)
        if settings.usesTAPDevices { monitor.checker = { try await self.runHAProxy(for: $0) } }
        try await monitor.run { [settings] pool, member in
            if settings.usesTAPDevices, pool.checkPort != nil {
                return await self.health[pool.id]?[member]
            }
            do {
                for try await value in state.activity(of: member, in: store) {
                    return !value.values.isEmpty
                }
            } catch {
                // Who cannot be asked does not answer.
            }
            return false
        }
    }
}

extension OwnedState {
    /// Whether a port works, as said by the host that has it.
    func activity(of port: Port.ID, in store: ObjectStore) -> Updates<Value> {
        let binding = store.root / Port.typeName / port
        return updates(.active, of: Port.typeName, port, boundBy: binding) { text in
            try? Codec<Port>.json.decode(Array(text.utf8)).host
        }
    }
}
