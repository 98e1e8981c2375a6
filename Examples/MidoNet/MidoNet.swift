import ArgumentParser
import AviaryClient

/// The state of a virtual network in ZooKeeper, as MidoNet has it.
@main
struct MidoNet: AsyncParsableCommand {
    static let root: Path = "/midonet"
    static let configuration = CommandConfiguration(
        commandName: "MidoNet",
        abstract: "A virtual network whose agents share their state through ZooKeeper.",
        subcommands: [
            Run.self, RunClusterNode.self, CreateRouter.self, CreateNetwork.self, CreatePort.self,
            CreateFloatingIP.self, CreateRoute.self, CreateUplink.self, SetMembers.self,
            CreateLoadBalancer.self, SetFirewall.self, CreateContainer.self, CreateVTEPZone.self,
            CreateVTEP.self, Bind.self, Delete.self, Trace.self, Status.self,
        ], defaultSubcommand: Run.self)
}
