package import AviaryWire

/// An ACL list with everything that checks and writes need to know about it, worked out once.
package final class ExaminedACL: Hashable, Sendable {
    struct AddressRule: Sendable {
        let range: IPRange
        let permissions: Permissions
    }

    package let list: [ACL]
    /// See `hash(of:)`.
    let hash: UInt32
    let worldPermissions: Permissions
    /// The `ip` entries. One that cannot be parsed, which Apache's files may have, matches nobody.
    let addressRules: [AddressRule]
    /// The schemes of the other entries, as far as a server can turn them off.
    let schemes: AccessControl.Schemes
    /// Whether every entry is well-formed and none is repeated, so that a request may store the list
    /// as it is. An `auth` entry is not well-formed.
    let isNormal: Bool
    /// The size of the entries in the log.
    let encodedByteCount: Int

    static let openToAll = ExaminedACL(ACL.openToAll)

    init(_ list: [ACL]) {
        var addressRules: [AddressRule] = []
        var schemes: AccessControl.Schemes = []
        for entry in list {
            schemes.formUnion(AccessControl.Schemes(named: entry.identity.scheme))
            if entry.identity.isAddress, let range = IPRange(entry.identity.id) {
                addressRules.append(AddressRule(range: range, permissions: entry.permissions))
            }
        }

        self.list = list
        self.addressRules = addressRules
        self.schemes = schemes
        hash = list.withEncoding { Self.hash(of: $0) }
        worldPermissions = list.worldPermissions
        isNormal =
            list.allSatisfy { $0.identity.isWellFormed }
            && (list.count == 1 || Set(list).count == list.count)
        encodedByteCount = list.reduce(0) { $0 + $1.byteCount }
    }

    /// The memory that the list takes, with its place in a table.
    var byteCount: Int {
        let overhead = 128
        return overhead + list.count * (overhead - ACL.minimumByteCount) + encodedByteCount
    }

    /// Like a dictionary's, this hash has a key that differs in each process, so that clients cannot
    /// choose lists that collide. No order depends on it.
    static func hash(of encoded: borrowing EncodedACL) -> UInt32 { hasher.hash(encoded.bytes) }

    private static let hasher = ByteHasher(seed: UInt64(truncatingIfNeeded: 0.hashValue))

    package static func == (left: ExaminedACL, right: ExaminedACL) -> Bool {
        left === right || left.hash == right.hash && left.list == right.list
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(hash) }
}
