import AviaryCore
import AviaryText
import AviaryWire
import NIOHTTP1

/// The readable nodes of a subtree, in the format of the shell's `export` and `import`. If anything
/// is left out, the first line has the counts in `omitted`.
struct TreeExport {
    private static let maximumBytes = 16 << 20

    private let branch: TreeBranch
    /// The export's first line, which is serialized last, once the counts are known.
    private var first: ExportLine?
    private var rest: [UInt8] = []
    private var ephemeral = 0
    private var maskedACLs = 0

    /// Builds the export. This is slow, but holds no lock.
    static func response(of branch: TreeBranch) -> AdminResponse {
        var export = TreeExport(branch: branch)
        let unreadable = branch.walk { export.add($1, at: $0) }
        if export.rest.count > maximumBytes {
            return .error(
                "The export would exceed \(maximumBytes >> 20) MiB. Export a smaller subtree, or "
                    + "use aviary shell export.", .payloadTooLarge)
        }
        guard let first = export.first else {
            return .error("Ephemeral nodes cannot be exported.", .conflict)
        }
        let omitted = [
            ("unreadable", unreadable), ("ephemeral", export.ephemeral),
            ("passwordHashes", export.maskedACLs),
        ].filter { $0.1 > 0 }
        let head = first.json { json in
            if omitted.isEmpty { return }
            json.beginObject("omitted")
            for (name, count) in omitted { json.add(name: name, count) }
            json.endObject()
        }
        return AdminResponse(
            contentType: "application/jsonl",
            headers: [("Content-Disposition", "attachment; filename=\"export.jsonl\"")],
            body: String(decoding: head + export.rest, as: UTF8.self))
    }

    private mutating func add(_ node: TreeSnapshot.Node, at path: Path) -> TreeBranch.Step {
        // Skip the system nodes under /zookeeper, which cannot be imported.
        if branch.path == .root, path == "/zookeeper" { return .skipChildren }
        if node.clientStat.ephemeralOwner != 0 {
            ephemeral += 1
            return .skipChildren
        }
        let acl = branch.tree.acls.examined(node.acl)
        let shown = branch.reader.masked(acl)
        if shown != acl.list { maskedACLs += 1 }
        let line = ExportLine(
            path, below: branch.path, owner: node.stat.owner, data: node.data, acl: shown,
            createdChildren: Int64(UInt32(bitPattern: node.stat.cversion)))
        if first == nil { first = line } else { rest += line.json() }
        return rest.count > Self.maximumBytes ? .stop : .descend
    }
}
