import ArgumentParser
import Datapath
import OpenNetVMDatastore
import Shared

/// A host's functions and devices.
struct HostOptions: ParsableArguments, Sendable {
    @Option(help: "How many network functions this host can run.")
    var cores = 6

    @Option(help: "The services that entering frames pass, in order, as in 1,2.")
    var chain: ServiceChain?

    @Option(help: "A TCP or UDP port that this host's firewalls block; can be repeated.")
    var block: [UInt16] = []

    @Option(
        help: "The TAP device that leads to the other hosts. Without it, frames travel over UDP.")
    var tap: String?

    @Option(
        help:
            "A TAP device at which frames enter. Give two: what enters at one leaves at the other.")
    var port: [String] = []

    var hasDevices: Bool { tap != nil || !port.isEmpty }

    func validate() throws {
        guard (1...Placement.maximumInstances).contains(cores) else {
            throw ValidationError("--cores takes 1 to \(Placement.maximumInstances)")
        }
        guard port.isEmpty || port.count == 2 && chain != nil else {
            throw ValidationError("give --port twice, and a --chain")
        }
    }

    func host(_ address: MACAddress) -> Host {
        Host(address, cores: cores, catalog: Catalog(blockedPorts: Set(block.map(Int.init))))
    }

    /// Connects a host to its devices.
    ///
    /// - Returns: the UDP socket that stands in for `--tap`, if that is not given.
    func attach(_ host: Host, listeningOn address: NetworkAddress) throws -> Wire? {
        let ports = try port.enumerated().map { index, name -> Host.Transmitter in
            let services = chain?.services ?? []
            return try TAPDevice.attach(to: name) { frames in
                for frame in frames {
                    host.enter(frame, chain: services, exitPort: UInt8(1 - index))
                }
            }.send
        }
        let device = try tap.map { name in
            try TAPDevice.attach(to: name) { frames in for frame in frames { host.receive(frame) } }
        }
        let wire = device == nil ? try Wire(on: address) : nil
        // Generated frames end here.
        let sink: Host.Transmitter = { _ in true }
        host.connect(
            network: { device?.send($0) ?? wire?.send($0) ?? false },
            ports: hasDevices ? ports : [sink],
            hasLink: { tap.flatMap { device?.hasLink(named: $0) } ?? true })
        return wire
    }

    /// Nil if the host has devices.
    func generator(hasPeaks: Bool) -> Generator? {
        hasDevices
            ? nil
            : Generator(
                chains: chain.map { [$0.services] } ?? Generator.services.map { [$0] },
                hasPeaks: hasPeaks)
    }
}

struct ServiceChain: ExpressibleByArgument, Sendable {
    let services: [Int]

    init?(argument: String) {
        let words = argument.split(separator: ",", omittingEmptySubsequences: false)
        services = words.compactMap { UInt16($0) }.map(Int.init)
        if services.count != words.count || services.count > ChainedFrame.maximumChainLength {
            return nil
        }
    }
}
