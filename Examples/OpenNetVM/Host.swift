import Glibc
import OpenNetVMDatastore
import Synchronization

/// A host, simulated: cores with network functions on them, and packets that come in. It knows nothing
/// of ZooKeeper.
final class Host: Sendable {
    /// What became of packets.
    struct Packets: CustomStringConvertible {
        var handled = 0
        /// To a host that runs their service.
        var sent = 0
        var dropped = 0
        /// From other hosts.
        var received = 0

        var description: String {
            "\(handled) handled, \(sent) sent to other hosts, \(dropped) dropped"
        }

        mutating func add(_ more: Packets) {
            handled += more.handled
            sent += more.sent
            dropped += more.dropped
            received += more.received
        }
    }

    private struct State {
        /// How many instances run here, by service.
        var instances: [Int: Int] = [:]
        var packets = Packets()
    }

    let address: MACAddress
    /// Nil for a host without a network.
    let wire: Wire?
    private let cores: Int
    private let traffic: Traffic
    private let state = Mutex(State())

    init(_ address: MACAddress, cores: Int = 6, traffic: Traffic = Traffic(), wire: Wire? = nil) {
        self.wire = wire
        self.address = address
        self.cores = cores
        self.traffic = traffic
    }

    var instances: [Int: Int] { state.withLock { $0.instances } }
    var packets: Packets { state.withLock { $0.packets } }
    var freeCores: Int { cores - instances.values.reduce(0, +) }

    /// Starts an instance of a service, if there is a core for it.
    func start(_ service: Int) {
        if freeCores > 0 { change(service, by: 1) }
    }

    func stop(_ service: Int) {
        if instances[service] != nil { change(service, by: -1) }
    }

    private func change(_ service: Int, by difference: Int) {
        traffic.change(service, by: difference)
        state.withLock { state in
            let count = state.instances[service, default: 0] + difference
            state.instances[service] = count == 0 ? nil : count
        }
    }

    /// How an instance does; those of a service share its packets evenly.
    func statistics(of service: Int, instance: Int = 1) -> Statistics {
        let percent = Int((traffic.load(of: service) * 100).rounded())
        let handled = min(percent, 100)
        return Statistics(
            label: "NF \(instance)", received: percent * 1000, sent: handled * 1000,
            ringUse: Double(handled) / 100, freeCores: freeCores)
    }

    /// Handles the packets that other hosts send here.
    func receive(from wire: Wire) async {
        for await burst in wire.bursts {
            state.withLock { state in
                let isHere = state.instances[burst.service] != nil
                state.packets.received += Int(burst.packets)
                state.packets[keyPath: isHere ? \Packets.handled : \Packets.dropped] += Int(
                    burst.packets)
            }
        }
    }

    /// Handles the service's packets that come to this host, or sends them where it runs.
    ///
    /// - Parameter route: nil for a host that works alone.
    func forward(_ service: Int, by route: Route?) async throws {
        var route = route
        while true {
            var burst = Packets()
            var outgoing: [String: UInt16] = [:]
            for _ in 0..<320 {
                if instances[service] != nil {
                    burst.handled += 1
                } else if let mac = try await route?.address(for: .random(in: 0 ... .max)) {
                    outgoing[mac, default: 0] += 1
                } else {
                    burst.dropped += 1
                }
            }
            for (mac, count) in outgoing {
                let isSent =
                    wire?.send(Wire.Burst(service: service, packets: count), to: mac) == true
                burst[keyPath: isSent ? \Packets.sent : \Packets.dropped] += Int(count)
            }
            state.withLock { [burst] in $0.packets.add(burst) }
            try await Task.sleep(for: .milliseconds(100))
        }
    }
}

/// The packets that come to all hosts of this program. They rise and fall, and the instances of a service
/// share them.
final class Traffic: Sendable {
    static let services = 1...3

    /// How many instances it takes for what comes now.
    private let demand: @Sendable (_ service: Int) -> Double
    private let instances = Mutex<[Int: Int]>([:])

    init(demand: @escaping @Sendable (_ service: Int) -> Double = Traffic.tide) {
        self.demand = demand
    }

    /// High and low every two minutes, each service at another time.
    static func tide(_ service: Int) -> Double {
        let seconds: Int = time(nil) + 40 * service
        let phase: Double = Double(seconds % 120) / 120
        return 1.6 + 1.4 * sin(2 * Double.pi * phase)
    }

    func change(_ service: Int, by difference: Int) {
        instances.withLock { $0[service, default: 0] += difference }
    }

    /// What comes for each instance of a service; more than 1 is too much.
    func load(of service: Int) -> Double {
        demand(service) / Double(max(1, instances.withLock { $0[service, default: 0] }))
    }
}
