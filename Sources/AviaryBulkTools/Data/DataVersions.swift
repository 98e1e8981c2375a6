import AviaryClient
import AviaryText
import AviaryWire

/// Gives recreated nodes their former data versions, which applications such as Kafka use for fencing.
///
/// No request sets a version. So the multi that creates a node also sets its data once for each version,
/// and no client ever reads a lower one.
struct DataVersions: Sendable {
    /// The reply to a multi has 77 bytes for each step, and should stay below 1 MB.
    private static let maximumVersion: Int32 = 13_000
    private static let maximumRequestBytes = 1_000_000
    /// The limits for all nodes together.
    private static let maximumSteps = 10_000_000
    private static let maximumBytes = 1 << 30

    private var raised: Set<Path> = []
    /// The work, and the nodes that start again at version 0.
    private(set) var notes: [String] = []

    /// Raises no version.
    init() {}

    /// Changes nothing.
    ///
    /// - Parameter dryRun: has the creation of these nodes.
    init(of created: [SubtreeRestore.Node], _ dryRun: WriteDryRun, _ zk: ZooKeeper) async throws {
        // The cheapest come first, so that as many as possible fit.
        let nodes = created.filter { $0.stat.version != 0 }.map { ($0, Self.requestBytes(for: $0)) }
            .sorted { $0.1 < $1.1 }
        let limit = try await Self.largestAccepted(
            of: nodes.map(\.1).filter { $0 <= Self.maximumRequestBytes }, zk)
        let samples = Dictionary(nodes.map { ($0.0.acl, $0.0.path) }) { first, _ in first }
        let writable = try await dryRun.writable(among: samples.values.sorted(), zk)
        let mayWrite = samples.mapValues { writable.contains($0) }

        var (steps, bytes) = (0, 0)
        for (node, requestBytes) in nodes {
            let (version, extraBytes) = (node.stat.version, Self.stepBytes(for: node))
            let obstacle: String? =
                if !(0...Self.maximumVersion).contains(version) || requestBytes > limit {
                    "the writes that would raise its version do not fit into one request"
                } else if mayWrite[node.acl] == false {
                    "its ACL does not let this login write to it"
                } else if steps + Int(version) > Self.maximumSteps
                    || bytes + extraBytes > Self.maximumBytes
                {
                    "the other nodes have used up the limit of \(Self.maximumSteps) steps or \(Self.maximumBytes) bytes"
                } else { nil }
            if let obstacle {
                notes.append(
                    "warning: \(node.path.shown) gets version 0 instead of \(version): \(obstacle)")
            } else {
                raised.insert(node.path)
                (steps, bytes) = (steps + Int(version), bytes + extraBytes)
            }
        }
        if steps > 0 {
            notes.append(
                "Raising the data versions of \(Words.count(raised.count, "node")) takes \(Words.count(steps, "step")) "
                    + "and \(bytes) bytes; --skip-counters omits that")
        }
        if !created.isEmpty {
            notes.append(
                "note: later versions of the restored nodes can repeat; that matters only to an "
                    + "application that remembers one")
        }
    }

    /// The version that a node is created with.
    func version(of node: SubtreeRestore.Node) -> Int32 {
        node.stat.version != 0 && raised.contains(node.path) ? node.stat.version : 0
    }

    /// Each setData has a header, two lengths and a version besides its path.
    private static func stepBytes(for node: SubtreeRestore.Node) -> Int {
        Int(node.stat.version.magnitude) * (21 + node.path.bytes.count)
    }

    private static func requestBytes(for node: SubtreeRestore.Node) -> Int {
        let headerBytes = 46
        return headerBytes + node.path.bytes.count + WriteDryRun.byteCount(of: node.acl)
            + (node.data?.count ?? 0) + stepBytes(for: node)
    }

    /// - Parameter sizes: ascending.
    private static func largestAccepted(of sizes: [Int], _ zk: ZooKeeper) async throws(ClientError)
        -> Int
    {
        var (accepted, open, next) = (0, sizes[...], sizes.last)
        while let size = next {
            if try await zk.acceptsRequest(byteCount: size) {
                (accepted, open) = (size, open.drop { $0 <= size })
            } else {
                open = open.prefix { $0 < size }
            }
            next = open.dropFirst(open.count / 2).first
        }
        return accepted
    }
}
