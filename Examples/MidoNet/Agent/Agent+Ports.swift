import AviaryClient
import AviaryRecipes
import MidoNetStorage
import Shared

extension Agent {
    /// Follows which ports are bound to this host.
    func followPorts(_ store: ObjectStore, _ flowStores: [any FlowStateStore]) async throws {
        try await withSupervisedTasks { [self] group in
            for try await host in store.updates(of: Host.self, host) {
                let bound = Set(host.ports)
                for port in bound.subtracting(ports.keys) {
                    ports[port] = LocalPort(isInterfaceUp: !settings.usesTAPDevices)
                    group.addTask { try await self.prepare(port, from: flowStores) }
                }
                for port in Set(ports.keys).subtracting(bound) {
                    ports[port] = nil
                    changedPorts.continuation.yield(port)
                }
            }
        }
    }

    /// The interface of a port went up or down.
    func setInterface(of port: Port.ID, isUp: Bool) {
        ports[port]?.isInterfaceUp = isUp
        changedPorts.continuation.yield(port)
    }

    func setPeer(of uplink: Port.ID, isUp: Bool) { ports[uplink]?.isPeerUp = isUp }

    func boundPort(_ id: Port.ID) -> Port? { ports[id] == nil ? nil : known[.port(id)] as? Port }

    var workingPorts: [Port] { ports.keys.filter(isWorking).compactMap(boundPort) }

    func isWorking(_ port: Port.ID) -> Bool {
        ports[port].map { $0.isPrepared && $0.isInterfaceUp } ?? false
    }

    /// Tells all who want to know whether each port of this host works, one after the other, so that the
    /// last word is the newest.
    func tellPorts(_ state: OwnedState) async throws {
        var told: Set<Port.ID> = []
        for await port in changedPorts.stream {
            let isWorking = isWorking(port)
            // A gratuitous ARP, as a hypervisor sends after a migration.
            if isWorking { perform(.announcement(port)) }
            if isWorking == told.contains(port) { continue }
            if isWorking {
                do {
                    try await state.set(.active, of: "Port", port, to: host)
                } catch RecipeError.gone {
                    // The port was deleted, and its binding with it.
                    continue
                } catch let error as ClientError where error.refusal == .noAuth {
                    report("\(host): port \(port) stays down, because its ACL excludes this agent")
                    continue
                }
                told.insert(port)
            } else {
                try await state.remove(.active, of: "Port", port)
                told.remove(port)
            }
            report("\(host): port \(port) is \(isWorking ? "up" : "down")")
        }
    }
}
