import AviaryClient
import AviaryRecipes

/// What the gateway and its services know of each other.
struct GatewaySystem: Sendable {
    /// The gateways' election, with the address of each.
    static let election: Path = "/gateway/leader"
    /// `<service>/<replica>`, ephemeral: the replica's address, version and load.
    static let services: Path = "/gateway/services"
    /// `<service>`: its configuration.
    static let configurations: Path = "/gateway/configuration"
    /// `<service>-<number>`: the calculation's progress.
    static let calculations: Path = "/gateway/calculations"

    let zk: ZooKeeper

    init(_ zk: ZooKeeper) {
        self.zk = zk
    }

    func group(of service: String) -> MemberGroup {
        MemberGroup(zk, at: Self.services / service, parents: .persistent)
    }

    // MARK: questions

    /// Is replica 2 of the solver up, and which version? One request; nil if it is down.
    func status(ofReplica number: String, of service: String) async throws -> ReplicaStatus? {
        let path = Self.services / service / number
        return try await ConfigurationNode(zk, at: path, codec: ReplicaStatus.codec).load()?.value
    }

    /// Is there any solver? One request.
    func isUp(_ service: String) async throws -> Bool {
        do throws(ClientError) {
            return try await !zk.getChildren(Self.services / service).isEmpty
        } catch {
            guard error.refusal == .noNode else { throw error }
            return false
        }
    }

    func replicas(of service: String) async throws -> [Replica] {
        try await group(of: service).members().compactMap(Replica.init)
    }

    // MARK: configuration

    func configuration(of service: String) -> ConfigurationNode<ServiceConfiguration> {
        ConfigurationNode(zk, at: Self.configurations / service, codec: .json)
    }
}

/// A member of a service's group, and what it tells.
struct Replica: Sendable {
    let member: MemberGroup.Member
    let status: ReplicaStatus

    init?(_ member: MemberGroup.Member) {
        guard let status = ReplicaStatus(member.data) else { return nil }
        self.member = member
        self.status = status
    }
}
