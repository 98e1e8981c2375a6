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

    mutating func step() {
        result += done * done
        done += 1
        if workers.last?.pid != getpid() { workers.append(Worker(pid: getpid(), steps: 0)) }
        workers[workers.count - 1].steps += 1
    }
}

extension GatewaySystem {
    func calculation(_ name: String) -> ConfigurationNode<Calculation> {
        ConfigurationNode(zk, at: "/gateway/calculations" / name, codec: .json)
    }

    /// - Returns: the calculation's name.
    func submit(_ calculation: Calculation) async throws -> String {
        try await zk.ensurePath("/gateway/calculations")
        return try await zk.create(
            "/gateway/calculations/c-", try Codec.json.encode(calculation),
            mode: .persistentSequential
        ).path.lastComponent
    }

    func remove(_ name: String) async throws(ClientError) {
        try await zk.deleteGuaranteed("/gateway/calculations" / name)
    }

    /// Goes on where a calculation stands. Each step is recorded before the next, on top of the one before:
    /// who was paused while another took over is refused, and stops.
    func resume(_ name: String) async throws -> String {
        let node = calculation(name)
        guard var current = try await node.load() else { return "there is no calculation \(name)" }
        while current.value.done < current.value.steps {
            current.value.step()
            current.stat = try await node.store(current.value, ifVersion: current.stat.version)
            try await Task.sleep(for: .milliseconds(50))
        }
        return "\(current.value.result)"
    }
}
