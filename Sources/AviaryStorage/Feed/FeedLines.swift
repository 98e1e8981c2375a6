import AviaryCore
import AviaryText
import AviaryWire
import NIOCore

/// Writes the lines of a stream. A transaction's line begins with `cursor`, and any other with `type`,
/// which lets `aviary changes` pass most lines on without parsing them.
struct FeedLines: Sendable {
    private var json = JSONWriter()
    /// The last time that was formatted. Consecutive transactions often share it.
    private var time = (milliseconds: Int64.min, text: "")

    var byteCount: Int { json.bytes.count }

    mutating func take() -> [UInt8] { exchange(&json, with: JSONWriter()).bytes }

    mutating func addReset(at zxid: Zxid) {
        begin("reset")
        json.add("zxid", zxid)
        end()
    }

    mutating func add(_ node: TreeSnapshot.Node, at path: Path, acl: [ACL]) {
        let owner = SessionID(node.clientStat.ephemeralOwner)
        begin("node")
        json.add("path", path)
        json.add(data: node.data, withBytes: true)
        json.add("acl", acl.withoutHashes)
        json.add("ephemeral", owner != .none)
        if owner != .none { json.add("ephemeralOwner", owner) }
        if node.stat.owner.isContainer { json.add("container", true) }
        if owner == .none, let ttl = node.stat.owner.ttlMilliseconds {
            json.add("ttlMilliseconds", ttl)
        }
        json.add("version", node.clientStat.version)
        end()
    }

    mutating func addProgress(
        _ cursor: FeedCursor?, time: Int64?, isCurrent: Bool, confirmedAt: Int64?
    ) {
        begin("progress")
        if let cursor {
            json.add("cursor", cursor.description)
            json.add("zxid", cursor.zxid)
        }
        if let time { json.add("timeMilliseconds", time) }
        json.add("current", isCurrent)
        if let confirmedAt { json.add("confirmedMilliseconds", confirmedAt) }
        end()
    }

    /// Adds a line that announces binary data, and then the data.
    mutating func add(_ piece: ByteBuffer, as type: String, cursor: FeedCursor?) {
        begin(type)
        if let cursor { json.add("cursor", cursor.description) }
        json.add("bytes", piece.readableBytes)
        end()
        json.add(verbatim: piece.readableBytesView)
    }

    /// Adds nothing if the transaction cannot have changed the subtree.
    mutating func add(_ transaction: FeedReader.Transaction, within top: Path) {
        guard let txn = transaction.entry.txn.part(within: top) else { return }
        let header = transaction.entry.header
        if time.milliseconds != header.time {
            time = (header.time, Timestamp(milliseconds: header.time).text)
        }
        json.beginObject()
        json.add("cursor", transaction.cursor.description)
        json.add(header, time: time.text)
        json.add(header.type, txn, withData: true, owner: header.session)
        end()
    }

    private mutating func begin(_ type: String) {
        json.beginObject()
        json.add("type", type)
    }

    private mutating func end() {
        json.endObject()
        json.endLine()
    }
}

extension Txn {
    /// The changes that lie in a subtree, without password hashes; nil if there are none.
    ///
    /// Every closeSession counts, because the log may lack the list of its nodes.
    fileprivate func part(within top: Path) -> Txn? {
        switch self {
        case .create(var create):
            guard create.path.isWithin(top) else { return nil }
            create.acl = create.acl.withoutHashes
            return .create(create)
        case .delete(let path), .setData(let path, _, _): return path.isWithin(top) ? self : nil
        case .setACL(let path, let acl, let version):
            return path.isWithin(top)
                ? .setACL(path: path, acl: acl.withoutHashes, version: version) : nil
        case .closeSession(let paths):
            guard let paths, !paths.isEmpty else { return .closeSession(ephemerals: nil) }
            return .closeSession(ephemerals: paths.filter { $0.isWithin(top) })
        case .multi(let parts):
            if isRefused { return nil }
            let own = parts.compactMap { part in
                part.txn.part(within: top).map { Part(type: part.type, txn: $0) }
            }
            return own.isEmpty ? nil : .multi(own)
        case .createSession, .check, .error: return nil
        }
    }
}
