import ArgumentParser
import MidoNetStorage
import Shared

struct CreateRoute: NeutronCommand {
    static let configuration = CommandConfiguration(
        abstract: "Route a subnet to a port, which may then send from it.")

    @OptionGroup var client: ClientOptions
    @OptionGroup var neutron: QueueOption
    @Argument var name: String
    @Argument(help: "As in 192.168.7.0/24.") var subnet: Subnet
    @Argument var port: String

    func change() throws -> NeutronChange {
        try .create(NeutronRoute(id: name, subnet: subnet, port: port))
    }
}

struct CreateUplink: NeutronCommand {
    static let configuration = CommandConfiguration(
        abstract: "Give a router the port ROUTER-uplink@NAME, with a BGP peer.")

    @OptionGroup var client: ClientOptions
    @OptionGroup var neutron: QueueOption
    @Argument var name: String
    @Argument var router: String
    @Argument(help: "The router's address on this link.") var address: String
    @Option(name: .customLong("as"), help: "The router's AS number.") var localAS: UInt32
    @Option(help: "The peer's address.") var peer: String
    @Option(name: .customLong("peer-as"), help: "The peer's AS number.") var peerAS: UInt32
    @Option(help: "A prefix with the router's public addresses; can be repeated.") var announce:
        [Subnet]

    func change() throws -> NeutronChange {
        let peering = BGPPeering(
            localAS: localAS, peerAddress: peer, peerAS: peerAS, announced: announce)
        return try .create(
            NeutronUplink(id: name, router: router, address: address, peering: peering))
    }
}
