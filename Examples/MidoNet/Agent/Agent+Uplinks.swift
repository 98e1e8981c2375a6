import AviaryClient
import AviaryRecipes
import MidoNetStorage
import Shared

/// Keeps the routes and the status of this host's uplinks in the ensemble.
extension Agent {
    /// The gateway in the default route of an uplink without a real peer: 169.254.0.1.
    private static let placeholderGateway: UInt32 = 0xa9fe_0001

    /// - Parameter peered: selects the uplinks with a BGP peer, or those without.
    func runUplinks(peered: Bool, _ zk: ZooKeeper, _ store: ObjectStore) async throws {
        let bound = store.updates(of: Host.self, host).map(\.ports)
        try await forEach(in: bound) { [host, root, settings] id in
            guard let port = try? await store.get(Port.self, id), let router = port.uplinkRouter,
                peered == (port.peering != nil)
            else { return }
            try await BGPSpeaker(zk: zk, host: host, root: root, port: id, period: .seconds(1)).run
            {
                try await first(
                    {
                        try await peered && settings.usesTAPDevices
                            ? self.runBird(for: port) : untilCancelled()
                    },
                    {
                        try await RoutingTable.withTable(zk, host: host, root: root, router: router)
                        {
                            try await self.publishRoutes(of: port, in: $0)
                        }
                    })
            } status: {
                await self.condition(of: port)?.status
            }
        }
    }

    /// Nil while the BGP daemon does not answer.
    private func condition(of uplink: Port) -> Bird.Report? {
        guard let local = ports[uplink.id] else { return nil }
        guard settings.usesTAPDevices else {
            return Bird.Report(
                status: "neighbours: \(local.isPeerUp ? 1 : 0)",
                prefixes: local.isPeerUp ? [.all] : [])
        }
        guard local.isInterfaceUp else {
            return Bird.Report(status: "neighbours: 0, the link is down", prefixes: [])
        }
        return uplink.peering == nil
            ? Bird.Report(status: "neighbours: 0, static default route", prefixes: [.all])
            : local.bgp
    }

    private func publishRoutes(of uplink: Port, in table: RoutingTable) async throws {
        let gateway =
            uplink.peering.flatMap { UInt32(ipv4: $0.peerAddress) } ?? Self.placeholderGateway
        while true {
            let wanted = Set(
                (condition(of: uplink)?.prefixes ?? []).map {
                    Route(to: $0, gateway: gateway, port: uplink.uuid)
                })
            let listed = Set(table.routes.filter { $0.port == uplink.uuid })
            do {
                try await table.forget(listed.subtracting(wanted))
                try await table.learn(wanted.subtracting(listed))
            } catch let error as ClientError where error.code == .connectionLost {}
            try await Task.sleep(for: .milliseconds(200))
        }
    }
}
