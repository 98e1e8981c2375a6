import Datapath
import MidoNetStorage
import Shared

/// The simulated machines at a host's ports. The one behind an uplink stands for the whole outside.
struct VirtualMachines {
    let agent: Agent

    static func address(at port: Port) -> String {
        port.uplinkRouter == nil ? port.address : Cloud.world
    }

    /// Each machine opens connections now and then, and answers the others.
    func run() async throws {
        try await first({ await answer { _ in } }, generateTraffic)
    }

    func answer(_ observe: (PortPacket) -> Void) async {
        for await delivery in agent.deliveries {
            observe(delivery)
            let packet = delivery.packet
            if Packet.servicePorts.contains(packet.destination.port),
                !Packet.servicePorts.contains(packet.source.port)
            {
                await agent.send(packet.reply, from: delivery.port)
            }
        }
    }

    private func generateTraffic() async throws {
        for round in 0... {
            for port in await agent.workingPorts {
                // BGP peers go down for five seconds in each minute.
                if port.uplinkRouter != nil {
                    await agent.setPeer(of: port.id, isUp: round % 120 < 110)
                }
                let choice = Int.random(in: Cloud.addresses.indices)
                let source = Endpoint(Self.address(at: port), 5000 + choice)
                await agent.send(
                    Packet(source: source, destination: Endpoint(Cloud.addresses[choice], 80)),
                    from: port.id)
            }
            try await Task.sleep(for: .milliseconds(500))
        }
    }
}
