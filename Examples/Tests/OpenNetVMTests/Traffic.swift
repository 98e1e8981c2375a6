import OpenNetVMDatastore
import Synchronization

@testable import OpenNetVM

/// A scripted load for the tests of the datastore, which the instances of a service share evenly.
final class Traffic: Sendable {
    /// How many instances the load needs.
    private let demand: @Sendable (_ service: Int) -> Double
    private let instances = Mutex<[Int: Int]>([:])

    init(demand: @escaping @Sendable (_ service: Int) -> Double) { self.demand = demand }

    fileprivate final class Function: RunningFunction {
        private let traffic: Traffic
        private let service: Int

        init(_ traffic: Traffic, _ service: Int) {
            (self.traffic, self.service) = (traffic, service)
            traffic.instances.withLock { $0[service, default: 0] += 1 }
        }

        deinit { traffic.instances.withLock { $0[service, default: 0] -= 1 } }

        func enqueue(_ frame: ChainedFrame) -> Bool { false }
        func measure() {}

        var statistics: Statistics {
            let load =
                traffic.demand(service)
                / Double(traffic.instances.withLock { $0[service, default: 1] })
            let percent = Int((load * 100).rounded())
            return Statistics(
                received: percent * 1000, sent: min(percent, 100) * 1000,
                ringUse: Double(min(percent, 100)) / 100)
        }
    }
}

extension Host {
    convenience init(_ address: MACAddress, cores: Int = 6, traffic: Traffic) {
        self.init(address, cores: cores) { service, _ in Traffic.Function(traffic, service) }
    }
}
