package import AviaryCore
package import AviaryWire
package import NIOCore

/// Incrementally reads the tree that a leader sends after the SNAP packet.
///
/// The stream has neither checksum nor length: the signature shows that it is complete, and the
/// records must form a valid tree. Source: Learner.syncWithLeader, ZooKeeper 3.9.5.
package struct SnapshotStreamReader: ~Copyable, Sendable {
    private var tree: DataTree
    private var loader = SnapshotLoader(refusesDuplicates: true)
    private var stage = Stage.sessionCount
    /// The longest path, data, scheme or identity, in bytes.
    private let maximumLength: Int
    /// The bytes consumed so far.
    package private(set) var byteCount = 0
    /// The defect in the last record.
    private var damage: String?

    private enum Stage: Hashable, Sendable {
        case sessionCount
        /// At least one session remains to be read.
        case sessions(left: Int32)
        case listCount
        case lists(left: Int32)
        case nodes
        case signature
        case whole
    }

    /// - Parameters:
    ///   - hashSeed: random, so that paths cannot be chosen to collide.
    ///   - maximumLength: the maximum size of one string or buffer, in bytes: `jute.maxbuffer` plus
    ///     its extra size. No record may be longer than a path and data of this length.
    package init(
        hashSeed: UInt64, extendedTypes: Bool,
        maximumLength: Int = QuorumPacketDecoder.defaultMaximumLength
    ) {
        precondition(maximumLength >= SnapshotStreamFormat.signature.count, "a signature fits in")
        tree = DataTree(emptyWithHashSeed: hashSeed, extendedTypes: extendedTypes)
        self.maximumLength = maximumLength
    }

    /// The number of nodes whose ACL was missing from the stream. A later transaction should set
    /// their ACL; until then only the superuser can access them.
    package var nodesWithoutList: Int { loader.nodesWithoutList }

    /// Consumes all complete records, and leaves a trailing partial one in the buffer.
    ///
    /// - Returns: true once the signature has been read. Later bytes are left in the buffer.
    /// - Throws: `corrupt` as soon as the stream proves invalid; for a duplicate node, at the latest
    ///   after the last node. The link and this reader are then unusable.
    package mutating func take(_ bytes: inout ByteBuffer) throws(StorageError) -> Bool {
        while stage != .whole {
            let count: Int
            do throws(WireError) {
                count = try takeRecord(
                    bytes.readableBytesSpan.extracting(
                        first: min(bytes.readableBytes, recordLimit)))
            } catch {
                try checkThatMoreHelps(after: error, bytes.readableBytes)
                return false
            }
            bytes.moveReaderIndex(forwardBy: count)
            byteCount += count
            if let damage { throw refusal(damage) }
        }
        return true
    }

    /// The tree, once the signature was read.
    ///
    /// Ephemeral nodes of unknown sessions are kept, since only committed transactions may change a
    /// member's tree. An Apache leader's snapshot is fuzzy and may include transactions after its
    /// zxid; the digest is meaningless until they have been reapplied.
    ///
    /// - Parameter zxid: the zxid of the SNAP packet.
    package consuming func finish(zxid: Zxid) -> DataTree {
        precondition(stage == .whole, "a tree is whole when its signature was read")
        precondition(damage == nil, "a stream that was refused gives no tree")
        tree.finishLoading(zxid: zxid)
        tree.recountQuotas()
        return tree
    }

    // MARK: Records

    /// The maximum record size: a path, data, and a node's fixed fields.
    private var recordLimit: Int { 2 * maximumLength + 128 }

    /// - Returns: the number of bytes consumed.
    private mutating func takeRecord(_ bytes: RawSpan) throws(WireError) -> Int {
        var reader = JuteReader(bytes)
        switch stage {
        case .sessionCount:
            let count = try reader.readInt()
            if count < 0 { damage = "has a negative number of sessions" }
            stage = count > 0 ? .sessions(left: count) : .listCount
        case .sessions(let left):
            loader.load(try SnapshotRecord.session(from: &reader), into: &tree)
            stage = left > 1 ? .sessions(left: left - 1) : .listCount
        case .listCount:
            let count = try reader.readInt()
            if count < 0 { damage = "has a negative number of access control lists" }
            stage = count > 0 ? .lists(left: count) : .nodes
        case .lists(let left):
            loader.load(try SnapshotRecord.list(from: &reader), into: &tree)
            stage = left > 1 ? .lists(left: left - 1) : .nodes
        case .nodes:
            if let node = try SnapshotNode(from: &reader) {
                load(node, from: reader)
            } else {
                damage = loader.finish(&tree)
                stage = .signature
            }
        case .signature:
            if try reader.readBuffer() == SnapshotStreamFormat.signature {
                stage = .whole
            } else {
                damage = "does not end with its signature"
            }
        case .whole: break
        }
        return reader.position
    }

    /// The stream has no checksum, so each node is validated before it is loaded.
    private mutating func load(_ node: SnapshotNode, from reader: borrowing JuteReader) {
        if max(node.path.count, node.data?.count ?? 0) > maximumLength {
            damage = "has a node that is too long"
        } else if Self.lacksName(reader.span(node.path)) {
            damage = "has a node without a name"
        } else {
            damage = loader.load(node, from: reader, into: &tree)
        }
    }

    private static func lacksName(_ path: RawSpan) -> Bool {
        guard path.byteCount > 1 else { return false }
        return path.byte(at: path.byteCount - 1) == slash
            || path.byte(at: 0) == slash && path.byte(at: 1) == slash
    }

    private static let slash = UInt8(ascii: "/")

    /// Throws unless the decoding error may only mean that the rest of the record has not arrived.
    private func checkThatMoreHelps(
        after error: WireError, _ readableByteCount: Int
    ) throws(StorageError) {
        let limit = stage == .signature ? SnapshotStreamFormat.signature.count : maximumLength
        let isHopeful =
            switch error {
            case .truncated: true
            case .lengthOutOfBounds(let length): length >= 0 && Int(length) <= limit
            case .unexpectedNull, .unknownType, .outdatedMember: false
            }
        if !isHopeful { throw refusal("is corrupt", cause: "\(error)") }
        if readableByteCount >= recordLimit {
            throw refusal("has a record of more than \(recordLimit) bytes")
        }
    }

    private func refusal(_ what: String, cause: String? = nil) -> StorageError {
        let reason = cause.map { " (\($0))" } ?? ""
        return StorageError(
            .corrupt,
            "the snapshot that the leader sent \(what)\(reason), at offset \(byteCount); another is "
                + "asked for; if it comes again, see that jute.maxbuffer is the same on all servers",
            offset: byteCount, cause: cause)
    }
}
