import AviaryClient
import AviaryRecipes
import HelixCluster
import Shared

/// A cluster as a table: what each instance is for each partition, and which processes there are.
struct View {
    let cluster: Cluster
    let nodes: [Path: CachedNode]

    var lines: [String] {
        let configured = cluster.root / "CONFIGS" / "PARTICIPANT"
        let instances = nodes.keys.filter { $0.parent == configured }.map(\.lastComponent).sorted()
        let view = record(cluster.externalView)?.mapFields ?? [:]
        let partitions = (record(cluster.idealState)?.listFields ?? [:]).keys.sorted()
        var rows = [[""] + instances]
        for partition in partitions {
            rows.append([partition] + instances.map { view[partition]?[$0] ?? "-" })
        }
        rows.append(["process"] + instances.map { process(cluster.liveInstances / $0) })
        let leader = record(cluster.leader)?.id ?? "nobody"
        return rows.map { row in row.map { $0.column(16) }.joined() }
            + ["led by \(leader), process \(process(cluster.leader))"]
    }

    private func record(_ path: Path) -> Record? {
        nodes[path].flatMap { try? Codec.json.decode($0.data) }
    }

    private func process(_ path: Path) -> String {
        let text = record(path)?.simpleFields["LIVE_INSTANCE"] ?? "-"
        return String(text.prefix { $0 != "@" })
    }
}
