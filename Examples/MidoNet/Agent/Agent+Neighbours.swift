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

    /// A real machine is asked for its MAC address. A simulated one has its port's.
    func announce(_ id: Port.ID) throws(Obstacle) {
        let port: Port = try known.need(.port(id))
        guard isWorking(id), let network = port.network else { return }
        if settings.usesTAPDevices {
            // A router has no address on the network, so it asks with a probe.
            interfaces[id]?.link.ask(for: port.address, from: .agent, at: ARPMessage.noAddress)
            return
        }

        let bridge: Bridge = try known.need(.macTable(network))
        let brokers = try arpTables(of: known.need(.network(network)))
        launch(.announce(id)) {
            try await $0.teach(port.mac, of: port.address, to: brokers, as: .announce(id)) {
                try await bridge.learn(port.mac, on: id)
            }
        }
    }

    /// The network's own, and its router's.
    func arpTables(of network: Network) throws(Obstacle) -> [ARPBroker] {
        let own: ARPBroker = try known.need(.arpTable(.network(network.id)))
        guard let router = network.router else { return [own] }
        return [own, try known.need(.arpTable(.router(router)))]
    }

    /// Fills ARP tables, and ends the job. After a failure, the next ARP request repeats it.
    func teach(
        _ mac: String, of address: String, to brokers: [ARPBroker], as job: Job,
        first prepare: @Sendable () async throws -> Void = {}
    ) async throws {
        defer { running.remove(job) }
        do {
            try await prepare()
            for broker in brokers { try await broker.heard(mac, from: address) }
        } catch {
            try await pause(after: error, storing: "the MAC address of \(address)")
        }
    }

    /// Keeps a failed job running for a while, since each of a machine's frames would start it again.
    func pause(after error: any Error, storing entry: String) async throws {
        try Task.checkCancellation()
        report("\(host): cannot store \(entry): \(error)")
        try await Task.sleep(for: .seconds(1))
    }
}
