package import AviaryWire

/// Interns the tree's ACLs; nodes hold an id.
package struct ACLTable: Sendable {
    package struct ID: Hashable, Sendable {
        let rawValue: UInt32
        /// The id of `world:anyone` with all permissions, which is not reference-counted.
        package static let openToAll = ID(rawValue: 0)
    }

    private struct Entry: Sendable {
        var acl: ExaminedACL
        var uses: Int
    }

    private var entries: ContiguousArray = [Entry(acl: .openToAll, uses: 1)]
    /// Finds the entries in use, except `openToAll`.
    private var index = HashIndex()
    private var freeList = FreeList()

    /// The memory that the lists take.
    private(set) var byteCount = 0

    package subscript(id: ID) -> [ACL] { examined(id).list }

    package func examined(_ id: ID) -> ExaminedACL { entries[Int(id.rawValue)].acl }

    /// - Parameter hash: see `ExaminedACL.hash(of:)`.
    func find(_ encoded: borrowing EncodedACL, hash: UInt32) -> ExaminedACL? {
        let number = index.find(hash: hash) { encoded.isEqual(to: entries[Int($0)].acl.list) }
        return number.map { entries[Int($0)].acl }
    }

    @inline(__always)
    private func id(of acl: ExaminedACL) -> ID? {
        if acl === ExaminedACL.openToAll { return .openToAll }
        return index.find(hash: acl.hash) { entries[Int($0)].acl == acl }.map(ID.init)
    }

    /// The memory that `use` would add.
    func growth(by acl: ExaminedACL) -> Int { id(of: acl) == nil ? acl.byteCount : 0 }

    /// Interns an ACL, and increments its reference count.
    mutating func use(_ acl: ExaminedACL) -> ID {
        let id = id(of: acl) ?? insert(acl)
        useAgain(id)
        return id
    }

    private mutating func insert(_ acl: ExaminedACL) -> ID {
        let entry = Entry(acl: acl, uses: 0)
        let id: ID
        if let free = freeList.take(below: entries.count) {
            id = ID(rawValue: free)
            entries[Int(free)] = entry
        } else {
            id = ID(rawValue: UInt32(entries.count))
            entries.append(entry)
        }
        index.insert(hash: acl.hash, id.rawValue)
        byteCount += acl.byteCount
        return id
    }

    /// Increments the reference count of an interned ACL.
    mutating func useAgain(_ id: ID) {
        if id != .openToAll { entries[Int(id.rawValue)].uses += 1 }
    }

    /// How many nodes have an ACL with an entry for one of these identities.
    func useCount(naming identities: [Identity]) -> Int {
        entries.reduce(0) { sum, entry in
            entry.acl.list.contains { identities.contains($0.identity) } ? sum + entry.uses : sum
        }
    }

    /// Whether no node uses any ACL other than `openToAll`.
    var isUnused: Bool { entries.count == 1 }

    mutating func release(_ id: ID) {
        if id == .openToAll { return }
        let place = Int(id.rawValue)
        entries[place].uses -= 1
        if entries[place].uses > 0 { return }

        let acl = exchange(&entries[place].acl, with: .openToAll)
        byteCount -= acl.byteCount
        index.remove(hash: acl.hash, id.rawValue)
        entries.cutEnd { $0.uses == 0 }
        freeList.add(id.rawValue, below: entries.count)
    }

    /// The ACLs in use except `openToAll`, with the keys they have in a snapshot.
    package var keyed: [(key: Int64, list: [ACL])] {
        entries.indices.dropFirst().filter { entries[$0].uses > 0 }.map {
            (key: Int64($0), list: entries[$0].acl.list)
        }
    }
}

extension ACLTable.ID {
    /// The key in a snapshot: -1 for `openToAll`.
    package var snapshotKey: Int64 { self == .openToAll ? -1 : Int64(rawValue) }
}
