import AviaryClient
import MidoNetStorage

/// Broadcasts, and what bridges and routers learn from them.
extension Agent {
    /// Has a missing or stale entry of an ARP or MAC table filled, and drops its packets if nobody answers.
    @discardableResult
    func resolve(_ neighbour: Neighbour, _ entry: Tag) -> Bool {
        launch(.fetch(entry)) { try await $0.awaitAnswer(of: neighbour, entry) }
    }

    private func awaitAnswer(of neighbour: Neighbour, _ entry: Tag) async throws {
        defer { running.remove(.fetch(entry)) }
        let broker = try known.need(.arpTable(neighbour.device), ARPBroker.self)
        if broker.cached(neighbour.address)?.isStale == false {
            // The broker would not ask, but the bridge needs a packet from the neighbour.
            perform(.flood(.arpRequest(address: neighbour.address), neighbour.network))
            try await Task.sleep(for: .seconds(1))
        } else {
            _ = try await broker.mac(of: neighbour.address)
        }
        resume(entry)
        waiting[entry] = nil
    }

    func askFor(_ address: String, from device: Device) throws(Obstacle) {
        let networks: [Network.ID]
        switch device {
        case .network(let id): networks = [id]
        case .router(let id): networks = try known.need(.router(id), Router.self).networks
        }
        for id in networks
        where !(known[.network(id)] is TopologyReader.Denied) {
            guard try known.need(.network(id), Network.self).subnet.contains(address) else {
                continue
            }
            perform(.flood(.arpRequest(address: address), id))
        }
    }

    func deliver(_ broadcast: Broadcast, on network: Network.ID) {
        for port in workingPorts where port.network == network {
            switch broadcast {
            case .arpRequest(let address):
                if address == port.address { perform(.announcement(port.id)) }
            case .packet(let packet): deliver.yield(PortPacket(packet: packet, port: port.id))
            }
        }
    }

    func announce(_ id: Port.ID) throws(Obstacle) {
        let port: Port = try known.need(.port(id))
        guard isWorking(id), let network = port.network else { return }
        let bridge: Bridge = try known.need(.macTable(network))
        var brokers: [ARPBroker] = [try known.need(.arpTable(.network(network)))]
        if let router = try known.need(.network(network), Network.self).router {
            brokers.append(try known.need(.arpTable(.router(router))))
        }
        launch(.announce(id)) { [brokers] in await $0.teach(port, to: bridge, brokers) }
    }

    private func teach(_ port: Port, to bridge: Bridge, _ brokers: [ARPBroker]) async {
        defer { running.remove(.announce(port.id)) }
        do {
            try await bridge.learn(port.mac, on: port.id)
            for broker in brokers { try await broker.heard(port.mac, from: port.address) }
        } catch {
            // The next ARP request repeats it.
            if !Task.isCancelled { report("\(host): cannot announce port \(port.id): \(error)") }
        }
    }
}
