import AviaryClient
import AviaryRecipes
import MidoNetStorage
import Shared

/// What a host does besides moving packets.
extension Agent {
    /// Runs the containers of this host until their session has expired. It is another one than the
    /// agent's, with a short timeout, since they are soon needed elsewhere.
    func runContainers() async throws {
        do {
            try await servers.with(sessionTimeout: settings.failFastTimeout).withSession {
                [host, root, report, settings] zk in
                let names = settings.containerCommands.keys.sorted()
                let capacity = ContainerCapacity(commands: names.isEmpty ? nil : names)
                try await ContainerHost(zk: zk, host: host, root: root, capacity: capacity).run {
                    container, publish in
                    report("\(host): starts container \(container.id)")
                    defer { report("\(host): stops container \(container.id)") }
                    if container.command != nil { return try await self.run(container, publish) }
                    try await publish(ContainerStatus(code: .running, host: host))
                    try await untilCancelled()
                }
            }
        } catch let error as ClientError where error.code == .sessionExpired {}
    }

    /// Runs a BGP session on each uplink of this host.
    func runBGP(_ zk: ZooKeeper, _ store: ObjectStore) async throws {
        let bound = store.updates(of: Host.self, host).map(\.ports)
        try await forEach(in: bound) { [host, root] id in
            guard let port = try? await store.get(Port.self, id),
                let router = port.router
            else { return }
            try await BGPSpeaker(zk: zk, host: host, root: root, port: id, period: .seconds(1)).run
            {
                try await RoutingTable.withTable(zk, host: host, root: root, router: router) {
                    try await self.followPeer(of: port, $0)
                }
            } status: {
                await "neighbours: \(self.ports[id]?.isPeerUp == true ? 1 : 0)"
            }
        }
    }

    /// The simulated peer, at 169.254.0.1, announces a default route while it is up.
    private func followPeer(of uplink: Port, _ table: RoutingTable) async throws {
        let route = Route(to: .all, gateway: 0xa9fe_0001, port: uplink.uuid)
        while true {
            let isUp = ports[uplink.id]?.isPeerUp == true
            do {
                if !isUp {
                    try await table.forget([route])
                } else if !table.routes.contains(route) {
                    try await table.learn([route])
                }
            } catch let error as ClientError where error.code == .connectionLost {}
            try await Task.sleep(for: .milliseconds(200))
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
