import AviaryClient
import AviaryRecipes
import Glibc

/// The sum of some squares, one step each.
struct Calculation: Codable {
    var steps: Int
    var done = 0
    var result = 0
    /// The processes that have worked on it, with the number of steps of each.
    var workers: [Worker] = []

    struct Worker: Codable, Equatable {
        var pid: Int32
        var steps: Int
    }

    init(steps: Int) {
        self.steps = steps
    }

    var isFinished: Bool { done >= steps }

    mutating func step() {
        result += done * done
        done += 1
        if workers.last?.pid != getpid() { workers.append(Worker(pid: getpid(), steps: 0)) }
        workers[workers.count - 1].steps += 1
    }
}

extension GatewaySystem {
    func calculation(_ name: String) -> ConfigurationNode<Calculation> {
        ConfigurationNode(zk, at: Self.calculations / name, codec: .json)
    }

    /// Stores a calculation, for the leading gateway to schedule.
    ///
    /// - Returns: the calculation's name.
    func submit(_ calculation: Calculation, to service: String) async throws -> String {
        try await zk.create(
            Self.calculations / "\(service)-", try Codec.json.encode(calculation),
            mode: .persistentSequential, parents: .persistent
        ).path.lastComponent
    }

    /// Nil for a name that ``submit(_:to:)`` cannot have returned.
    static func service(ofCalculation name: String) -> String? {
        name.lastIndex(of: "-").map { String(name[..<$0]) }
    }

    /// Waits until the calculation is finished or removed.
    func result(of name: String) async throws -> String {
        let node = calculation(name)
        // `updates` would skip an unreadable node, and wait forever.
        _ = try await node.load()
        for try await current in node.updates {
            guard let current else { return "not done: there is no calculation \(name)" }
            if current.value.isFinished { return "\(current.value.result)" }
        }
        throw CancellationError()
    }

    func remove(_ name: String) async throws(ClientError) {
        try await zk.deleteGuaranteed(Self.calculations / name)
    }

    /// Goes on where a calculation stands. Each step is recorded before the next, on top of the one before:
    /// who was paused while another took over is refused, and stops.
    func resume(_ name: String) async throws -> String {
        // This replica's server may lag behind the gateway's.
        try await zk.sync()
        let node = calculation(name)
        guard var current = try await node.load() else { return "there is no calculation \(name)" }
        while !current.value.isFinished {
            current.value.step()
            current.stat = try await node.store(current.value, ifVersion: current.stat.version)
            try await Task.sleep(for: .milliseconds(50))
        }
        return "\(current.value.result)"
    }
}
