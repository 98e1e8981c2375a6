import AviaryClient
import AviaryRecipes

/// Objects that Neutron does not know, and that the cluster's services act on.
extension TopologyAPI {
    public func create(_ container: ServiceContainer) async throws {
        try TopologyError.check(name: container.id)
        try container.command.map(TopologyError.check(name:))
        guard (container.command == nil) == (container.ownPort == nil) else {
            throw TopologyError("a container needs both a command and its own port, or neither")
        }
        try await change { transaction in
            for host in container.hosts { _ = try await transaction.get(Host.self, host) }
            for port in container.ports { _ = try await transaction.get(Port.self, port) }
            try await transaction.create(container)
            guard let id = container.ownPort else { return }
            var port = try await transaction.machinePort(id)
            guard port.host == nil, port.network != nil else {
                throw TopologyError("a container's own port must be an unbound port of a network")
            }
            port.interface = Port.serviceInterface
            try await transaction.update(port)
        }
    }

    /// All hosts are equally likely to become the flooding proxy.
    public func createVTEPZone(_ id: String, hosts: [Host.ID]) async throws {
        try TopologyError.check(name: id)
        if hosts.isEmpty { throw TopologyError("a VTEP zone needs a host") }
        try await change { transaction in
            var zone = VTEPZone(id: id, hosts: [])
            for host in Set(hosts).sorted() {
                let address = try await transaction.get(Host.self, host).tunnelAddress
                zone.hosts.append(VTEPZone.Host(id: host, tunnelAddress: address, weight: 1))
            }
            try await transaction.create(zone)
        }
    }

    public func create(_ vtep: VTEP) async throws {
        try TopologyError.check(name: vtep.id)
        try TopologyError.check(address: vtep.managementAddress)
        let tunnel = try VTEPTunnel(of: vtep)
        try await change { transaction in
            try await transaction.create(vtep)
            if let tunnel { try await transaction.create(tunnel) }

            for other in try await ObjectStore.topology(zk, root: root).all(VTEP.self) {
                if other.managementAddress == vtep.managementAddress {
                    throw TopologyError(
                        "VTEP \(other.id) has the address \(other.managementAddress)")
                }
                if let vni = tunnel?.vni, other.binding?.vni == vni, other.network != vtep.network {
                    throw TopologyError("VTEP \(other.id) has the VNI \(vni) on another network")
                }
            }
        }
    }

    /// Also deletes a container whose data is damaged.
    public func deleteContainer(_ id: String) async throws {
        let store = ObjectStore.topology(zk, root: root)
        try await change { transaction in
            var released: [Port.ID]
            do {
                released =
                    try await transaction.get(ServiceContainer.self, id).ownPort.map { [$0] } ?? []
                try await transaction.delete(ServiceContainer.self, id)
            } catch RecipeError.unreadable(let path, _) {
                try await zk.delete(path)
                // While another object is damaged, it may be the owner.
                released = (try? await Self.ownerlessServicePorts(in: store)) ?? []
            }
            for own in released {
                var port = try await transaction.get(Port.self, own)
                (port.host, port.interface) = (nil, nil)
                try await transaction.update(port)
            }
        }
    }

    private static func ownerlessServicePorts(in store: ObjectStore) async throws -> [Port.ID] {
        let owned =
            try await store.all(ServiceContainer.self).compactMap(\.ownPort)
            + store.all(Pool.self).map(\.monitorPort)
        return try await store.all(Port.self).filter {
            $0.interface == Port.serviceInterface && !owned.contains($0.id)
        }.map(\.id)
    }

    /// Refuses to delete a zone that has VTEPs.
    public func deleteVTEPZone(_ id: String) async throws {
        try await change { try await $0.delete(VTEPZone.self, id) }
    }

    public func deleteVTEP(_ id: String) async throws {
        try await change { transaction in
            let isReal = try await transaction.get(VTEP.self, id).binding != nil
            if isReal { try await transaction.delete(VTEPTunnel.self, id) }
            try await transaction.delete(VTEP.self, id)
        }
    }
}
