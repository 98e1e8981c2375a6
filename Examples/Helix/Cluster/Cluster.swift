import AviaryClient
import AviaryRecipes
import Glibc

/// What Helix keeps in a node.
package struct Record: Codable, Hashable, Sendable {
    package var id: String
    package var simpleFields: [String: String] = [:]
    package var mapFields: [String: [String: String]] = [:]
    package var listFields: [String: [String]] = [:]
}

/// The state of a replica in the LeaderStandby model. A transition leads to a neighbouring state.
public enum ReplicaState: String, CaseIterable, Sendable {
    case leader = "LEADER"
    case standby = "STANDBY"
    case offline = "OFFLINE"
    case dropped = "DROPPED"
}

/// A Helix cluster with one partitioned resource.
public struct Cluster: Sendable {
    static let leaderStandby = ReplicaState.allCases.map(\.rawValue)
    /// Those that Helix brings. Here only the first is in use.
    static let stateModels = [
        "LeaderStandby": leaderStandby,
        "MasterSlave": ["MASTER", "SLAVE", "OFFLINE", "DROPPED"],
        "OnlineOffline": ["ONLINE", "OFFLINE", "DROPPED"],
        "STORAGE_DEFAULT_SM_SCHEMATA": ["MASTER", "OFFLINE", "DROPPED"],
    ]

    let zk: ZooKeeper
    public let root: Path
    public let resource: String

    public init(zk: ZooKeeper, root: Path, resource: String) {
        self.zk = zk
        self.root = root
        self.resource = resource
    }

    /// The instance that leads a partition, according to the controller's last external view.
    public func leader(of partition: String) async throws -> String? {
        try await load(externalView)?.mapFields[partition]?.first { $0.value == "LEADER" }?.key
    }

    /// The record of a live process.
    func liveRecord(_ name: String) -> Record {
        var host = [UInt8](repeating: 0, count: 256)
        gethostname(&host, host.count - 1)
        let process = "\(getpid())@\(String(decoding: host.prefix { $0 != 0 }, as: UTF8.self))"
        return Record(
            id: name, simpleFields: ["SESSION_ID": zk.sessionID.bareHex, "LIVE_INSTANCE": process])
    }

    package var idealState: Path { root / "IDEALSTATES" / resource }
    package var externalView: Path { root / "EXTERNALVIEW" / resource }
    package var leader: Path { root / "CONTROLLER" / "LEADER" }
    package var liveInstances: Path { root / "LIVEINSTANCES" }

    func messages(of instance: String) -> Path { root / "INSTANCES" / instance / "MESSAGES" }

    /// One for each session that the instance has had; only that of the living one counts.
    func currentStates(of instance: String) -> Path {
        root / "INSTANCES" / instance / "CURRENTSTATES"
    }

    /// Nil if the node is missing, or holds no record.
    package func load(_ path: Path) async throws -> Record? {
        do {
            return try await ConfigurationNode<Record>(zk, at: path, codec: .json).load()?.value
        } catch RecipeError.unreadable {
            return nil
        }
    }

    func store(_ record: Record, at path: Path) async throws {
        try await ConfigurationNode(zk, at: path, codec: .json).store(record)
    }

    private func make(_ path: Path) async throws {
        try await ConfigurationNode(zk, at: path).store("")
    }

    // MARK: Making it

    /// A cluster whose partitions have a replica on each instance, and the instances take turns to lead.
    public func create(_ instances: [String], partitionCount: Int) async throws {
        for name in [
            "PROPERTYSTORE", "EXTERNALVIEW", "LIVEINSTANCES", "CONTROLLER/MESSAGES",
            "CONTROLLER/ERRORS", "CONTROLLER/STATUSUPDATES", "CONTROLLER/HISTORY",
        ] { try await make(root / name) }
        for (name, states) in Self.stateModels {
            let model = Record(
                id: name, simpleFields: ["INITIAL_STATE": "OFFLINE"],
                listFields: ["STATE_PRIORITY_LIST": states])
            try await store(model, at: root / "STATEMODELDEFS" / name)
        }
        let name = root.lastComponent
        try await store(Record(id: name), at: root / "CONFIGS" / "CLUSTER" / name)
        try await store(
            Record(id: resource), at: root / "CONFIGS" / "RESOURCE" / resource)
        for instance in instances { try await add(instance) }

        var ideal = Record(id: resource)
        ideal.simpleFields = [
            "STATE_MODEL_DEF_REF": "LeaderStandby", "REBALANCE_MODE": "SEMI_AUTO",
            "NUM_PARTITIONS": "\(partitionCount)", "REPLICAS": "\(instances.count)",
        ]
        for number in 0..<partitionCount {
            let first = number % max(instances.count, 1)
            ideal.listFields["\(resource)_\(number)"] =
                Array(instances[first...] + instances[..<first])
        }
        try await store(ideal, at: idealState)
    }

    func add(_ instance: String) async throws {
        try await store(Record(id: instance), at: root / "CONFIGS" / "PARTICIPANT" / instance)
        for name in ["CURRENTSTATES", "MESSAGES", "ERRORS", "STATUSUPDATES", "HEALTHREPORT"] {
            try await make(root / "INSTANCES" / instance / name)
        }
    }
}
