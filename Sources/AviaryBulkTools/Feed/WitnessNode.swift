import AviaryCore
import AviaryStorage
import AviaryWire

/// A node of a new snapshot that is old enough to be in the earlier history too.
///
/// A server that has lost its data reuses zxids. Once it has purged its first logs, it cannot tell a
/// cursor of its former life from one that is merely old. This node can.
struct WitnessNode {
    private let path: Path
    private let stat: StatPersisted

    /// Takes the last node that was created up to a transaction; nil if none is left.
    init?(of tree: TreeSnapshot, createdBy last: Zxid) {
        var newest: (path: Path, stat: StatPersisted)?
        tree.forEachNode { path, node in
            guard node.stat.czxid <= last, node.stat.czxid > newest?.stat.czxid ?? .zero else {
                return
            }
            newest = (Path(path), node.stat)
        }
        guard let newest else { return nil }
        (path, stat) = newest
    }

    /// Whether the latest state of these files lacks the node; false if that state cannot be built.
    func contradicts(_ files: borrowing some FileSystem & ~Copyable) -> Bool {
        var recovery = Recovery(.tools)
        guard let tree = try? recovery.dryRun(snapshots: files, logs: files) else { return false }

        var isFound = false
        tree.snapshot.forEachNode { bytes, node in
            guard node.stat.czxid == stat.czxid, node.stat.ctime == stat.ctime else { return }
            isFound = isFound || bytes == path.bytes
        }
        return !isFound
    }
}
