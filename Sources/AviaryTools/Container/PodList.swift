import AviaryCommandLine
import AviarySystem
import AviaryWire
import Zab

/// The pods of the Helm chart's StatefulSet, in the order of their ordinals.
struct PodList: Sendable {
    let members: [EnsembleConfiguration.Member]

    /// The chart's ports are not configurable, because the members' `server.N` lines are stored
    /// with the data.
    static let clientPort = 2181
    static let secureClientPort = 3181
    static let electionPort = 3888
    static let metricsPort = 9141

    /// How long a kubelet may take to update a mounted ConfigMap or secret: 90 s by default.
    static let volumeDelay = Duration.seconds(120)

    init(lines: [String]) throws {
        members = try lines.map(EnsembleConfiguration.Member.init(line:))
        if members.isEmpty { throw ContainerError("the list of pods is empty") }
    }

    /// - Parameter directory: where the chart's ConfigMap is mounted.
    init(configMap directory: String) throws {
        guard let text = try FileText.read(Self.file(in: directory)) else {
            throw ContainerError(
                "\(Self.file(in: directory)) is missing; mount the chart's ConfigMap there")
        }
        try self.init(lines: text.split(whereSeparator: \.isWhitespace).map(String.init))
    }

    static func file(in configMap: String) -> String { "\(configMap)/members" }

    func own() throws -> EnsembleConfiguration.Member {
        guard let member = members.first(where: \.isOnThisHost) else {
            throw ContainerError(
                "\(Environment.machine.host) is not among the chart's \(members.count) pods; "
                    + "scale with the value replicaCount, not with kubectl scale")
        }
        return member
    }

    /// Whether the lines name the plaintext port. They do not if it is closed to clients, because
    /// Curator would connect to it even with TLS.
    var namesClientPort: Bool { members[0].clientAddress != nil }

    /// The listed members, with the lines that Bitnami's servers have.
    var membersWithClientPort: [EnsembleConfiguration.Member] {
        members.map { $0.with(clientAddress: .init(port: Self.clientPort)) }
    }

    /// The target of a change of voters, which leaves the client ports of present members alone.
    func members(joining current: EnsembleConfiguration) -> [EnsembleConfiguration.Member] {
        members.map { $0.with(clientAddress: (current.member($0.id) ?? $0).clientAddress) }
    }

    var ids: [ServerID] { members.map(\.id) }

    /// The id of the pod after the last, which exists only in a larger StatefulSet.
    var nextID: ServerID { ServerID(members[0].id.rawValue + Int64(members.count)) }

    /// The name of the StatefulSet.
    var name: String { String(members[0].host.prefix { $0 != "." }.dropLast("-0".count)) }

    func ordinal(of id: ServerID) -> Int { Int(id.rawValue &- members[0].id.rawValue) }

    /// The name of a member's pod, which need not be in the list.
    func pod(_ id: ServerID) -> String { "\(name)-\(ordinal(of: id))" }

    func names(_ ids: [ServerID]) -> String { ids.map(pod).joined(separator: ", ") }

    func host(of id: ServerID) -> String { pod(id) + members[0].host.drop { $0 != "." } }
}

extension EnsembleConfiguration.Member {
    var host: String { addresses[0].host }

    /// A pod's host name is the first label of its name in DNS.
    var isOnThisHost: Bool {
        host.prefix { $0 != "." } == Environment.machine.host.lowercased().prefix { $0 != "." }
    }
}
