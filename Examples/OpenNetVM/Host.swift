import OpenNetVMDatastore
import Synchronization

/// A host's cores with their network functions, and the switch that takes frames from one to the next. It
/// knows nothing of ZooKeeper.
final class Host: Sendable {
    typealias Output = @Sendable (ChainedFrame) -> Void
    typealias Launcher = @Sendable (_ service: Int, @escaping Output) -> any RunningFunction
    /// Returns whether the frame has left.
    typealias Transmitter = @Sendable ([UInt8]) -> Bool

    /// What became of packets.
    struct Packets: CustomStringConvertible {
        /// Queued for a function here.
        var handled = 0
        /// To other hosts.
        var sent = 0
        var dropped = 0
        /// From other hosts.
        var received = 0
        var malformed = 0

        var description: String {
            "\(handled) handled, \(sent) sent to other hosts, \(dropped) dropped"
        }

        mutating func add(_ more: Packets) {
            handled += more.handled
            sent += more.sent
            dropped += more.dropped
            received += more.received
            malformed += more.malformed
        }
    }

    private struct State {
        var functions: [Int: [any RunningFunction]] = [:]
        /// Nil while the host works alone.
        var placement: Placement?
        var network: Transmitter?
        var hasLink: @Sendable () -> Bool = { true }
        var ports: [Transmitter] = []
        var packets = Packets()
    }

    let address: MACAddress
    private let cores: Int
    private let launch: Launcher
    private let state = Mutex(State())

    init(_ address: MACAddress, cores: Int, launch: @escaping Launcher) {
        self.address = address
        self.cores = cores
        self.launch = launch
    }

    convenience init(_ address: MACAddress, cores: Int = 6, catalog: Catalog = Catalog()) {
        self.init(address, cores: cores) { Instance(catalog.handler(of: $0), output: $1) }
    }

    // MARK: Functions

    /// How many instances run here, by service.
    var instances: [Int: Int] { state.withLock { $0.functions.mapValues(\.count) } }
    var packets: Packets { state.withLock { $0.packets } }
    var freeCores: Int { cores - instances.values.reduce(0, +) }

    /// Starts an instance of a service, if there is a core for it.
    func start(_ service: Int) {
        guard freeCores > 0 else { return }
        let function = launch(service) { [weak self] in self?.forward($0) }
        state.withLock { $0.functions[service, default: []].append(function) }
    }

    /// The instance still handles the frames in its ring.
    func stop(_ service: Int) {
        state.withLock { state in
            _ = state.functions[service]?.popLast()
            if state.functions[service]?.isEmpty == true { state.functions[service] = nil }
        }
    }

    func measure() {
        for function in state.withLock({ $0.functions.values.joined() }) { function.measure() }
    }

    /// - Parameter instance: counts from 1.
    func statistics(of service: Int, instance: Int = 1) -> Statistics {
        let function = state.withLock { $0.functions[service]?.dropFirst(instance - 1).first }
        var statistics = function?.statistics ?? Statistics(ringUse: 0)
        (statistics.label, statistics.freeCores) = ("NF \(instance)", freeCores)
        return statistics
    }

    // MARK: Frames

    func connect(
        network: Transmitter?, ports: [Transmitter],
        hasLink: @escaping @Sendable () -> Bool = { true }
    ) {
        state.withLock { ($0.network, $0.ports, $0.hasLink) = (network, ports, hasLink) }
    }

    /// Whether the link to the other hosts is up.
    var hasLink: Bool { state.withLock { $0.hasLink }() }

    func use(_ placement: Placement?) { state.withLock { $0.placement = placement } }

    /// Takes a frame from one of this host's ports.
    func enter(_ bytes: [UInt8], chain: [Int], exitPort: UInt8) {
        guard let frame = Frame(bytes) else { return count(\.malformed) }
        forward(ChainedFrame(frame: frame, chain: chain[...], origin: address, exitPort: exitPort))
    }

    /// Takes a frame from the network between the hosts, which also floods those for other addresses.
    func receive(_ bytes: [UInt8]) {
        guard bytes.starts(with: address.bytes) else { return }
        guard let item = ChainedFrame(encapsulated: bytes) else { return count(\.malformed) }
        count(\.received)
        deliver(item)
    }

    private func forward(_ item: ChainedFrame) {
        var (item, host) = (item, item.origin)
        let (placement, network) = state.withLock { ($0.placement, $0.network) }
        if let service = item.chain.first {
            let placement = placement ?? Placement(instances: instances.mapValues { [address: $0] })
            guard let chosen = placement.instance(of: service, for: item.frame.flowHash) else {
                return count(\.dropped)
            }
            (host, item.instance) = chosen
        }
        if host == address { return deliver(item) }
        count(network?(item.encapsulated(from: address, to: host)) == true ? \.sent : \.dropped)
    }

    /// The sender's choice stands, so hosts that briefly disagree cannot pass a frame back and forth.
    private func deliver(_ item: ChainedFrame) {
        var item = item
        guard let service = item.chain.popFirst() else {
            let port = state.withLock { $0.ports.dropFirst(Int(item.exitPort)).first }
            if port?(item.frame.bytes) != true { count(\.dropped) }
            return
        }
        let function = state.withLock {
            $0.functions[service].map { $0[Int(item.instance) % $0.count] }
        }
        count(function?.enqueue(item) == true ? \.handled : \.dropped)
    }

    private func count(_ outcome: WritableKeyPath<Packets, Int>) {
        state.withLock { $0.packets[keyPath: outcome] += 1 }
    }
}
