import AviaryWire
import DequeModule

/// Examines ACL lists, but none that the tree already has or that was examined recently. So the list of
/// a lock is examined once, although it leaves the tree with each deleted node.
struct ACLExaminer: Sendable {
    private var recent = ACLTable()
    /// The references that are held in `recent`, oldest first.
    private var held: Deque<ACLTable.ID> = []
    private var heldBytes = 0

    /// Enough for 400 lists of three entries.
    private static let maximumHeldBytes = 256 * 1024

    mutating func examine(_ list: [ACL], besides known: borrowing ACLTable) -> ExaminedACL {
        list.isOpenToAll ? .openToAll : list.withEncoding { examine($0, besides: known) }
    }

    /// A null list counts as empty.
    mutating func examine(_ encoded: borrowing EncodedACL, besides known: borrowing ACLTable)
        -> ExaminedACL
    {
        if encoded.isOpenToAll { return .openToAll }
        let hash = ExaminedACL.hash(of: encoded)
        if let acl = known.find(encoded, hash: hash) { return acl }
        if let acl = recent.find(encoded, hash: hash) { return acl }

        let acl = ExaminedACL(encoded.list ?? [])
        heldBytes += acl.byteCount
        while heldBytes > Self.maximumHeldBytes, let oldest = held.popFirst() {
            heldBytes -= recent.examined(oldest).byteCount
            recent.release(oldest)
        }
        held.append(recent.use(acl))
        return acl
    }
}
