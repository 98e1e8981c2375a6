package import AviaryWire

/// Checks permissions on a node, and validates ACLs before they are set.
///
/// Source: ZooKeeperServer.checkACL and PrepRequestProcessor.fixupACL, ZooKeeper 3.9.5.
struct AccessControl: Sendable {
    /// `skipACL`: ACL checks are disabled, so every operation is allowed.
    private let isOff: Bool
    private let hasDigest: Bool
    private let sasl: SASLPolicy
    private let hasX509: Bool

    /// `ServerSettings.maximumACLEntries`.
    private let maximumEntries: Int
    /// The maximum size of an ACL in the log: half of the transaction limit.
    private let maximumBytes: Int

    init(_ settings: ServerSettings, _ authentication: Authentication) {
        isOff = settings.skipACL
        maximumEntries = settings.maximumACLEntries
        maximumBytes = settings.maximumTransactionBytes / 2
        hasDigest = authentication.digest != nil
        sasl = authentication.sasl
        hasX509 = authentication.x509.isInACLs
    }

    func permits(_ list: [ACL], _ needed: Permissions, _ identities: [Identity]) -> Bool {
        if isOff || list.isOpenToAll || list.isEmpty || identities.contains(.superUser) {
            return true
        }
        return list.contains { entry in
            !entry.permissions.isDisjoint(with: needed) && matches(entry.identity, identities)
        }
    }

    func check(
        _ list: [ACL], _ needed: Permissions, _ identities: [Identity]
    ) throws(ZooKeeperError) {
        if !permits(list, needed, identities) { throw .noAuth }
    }

    /// Constants, because a literal would be converted to bytes on every comparison.
    private enum Scheme {
        static let world: ByteString = "world"
        static let anyone: ByteString = "anyone"
        static let digest: ByteString = "digest"
        static let sasl: ByteString = "sasl"
        static let ip: ByteString = "ip"
        static let x509 = X509Policy.scheme
    }

    func matches(_ wanted: Identity, _ identities: [Identity]) -> Bool {
        switch wanted.scheme {
        case Scheme.world: wanted.id == Scheme.anyone
        case Scheme.digest: hasDigest && identities.contains(wanted)
        case Scheme.sasl: sasl.isInACLs && sasl.matches(wanted.id, identities)
        case Scheme.x509: identities.contains(wanted)
        case Scheme.ip:
            identities.contains { identity in
                identity.scheme == Scheme.ip && IPRange(wanted.id)?.contains(identity.id) == true
            }
        default: false
        }
    }

    /// The ACL to store: `auth` entries are replaced by the caller's identities, and duplicates are
    /// removed.
    func stored(
        _ list: [ACL]?, for identities: [Identity]
    ) throws(ZooKeeperError) -> [ACL] {
        guard let list, (1...maximumEntries).contains(list.count) else { throw .invalidACL }
        if list == ACL.openToAll { return list }
        var result: [ACL] = []
        for entry in Self.withoutRepetition(list) {
            guard entry.identity.scheme == "auth" else {
                guard supports(entry.identity.scheme), entry.identity.isWellFormed else {
                    throw .invalidACL
                }
                result.append(entry)
                continue
            }
            let own = identities.filter {
                $0.scheme == "digest" || $0.scheme == Scheme.x509
                    || ($0.scheme == "sasl" && sasl.isInACLs)
            }
            if own.isEmpty { throw .invalidACL }
            for identity in own {
                result.append(ACL(entry.permissions, identity.scheme, identity.id))
            }
        }
        result = Self.withoutRepetition(result)
        let bytes = result.reduce(0) { $0 + $1.byteCount }
        guard result.count <= maximumEntries, bytes <= maximumBytes else { throw .invalidACL }
        return result
    }

    private func supports(_ scheme: ByteString) -> Bool {
        switch scheme {
        case Scheme.digest: hasDigest
        case Scheme.sasl: sasl.isInACLs
        case Scheme.x509: hasX509
        default: true
        }
    }

    private static func withoutRepetition(_ list: [ACL]) -> [ACL] {
        var seen: Set<ACL> = []
        return list.filter { seen.insert($0).inserted }
    }

    /// Whether the id has two parts under Java's `split`, which drops trailing empty parts.
    fileprivate static func isDigestID(_ id: ByteString) -> Bool {
        let parts = id.bytes.split(
            separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
        return parts.lastIndex { !$0.isEmpty } == 1
    }

    /// The ACL with its digest hashes masked, or unchanged if the caller has the admin permission.
    func masked(_ list: [ACL], for identities: [Identity]) -> [ACL] {
        permits(list, .admin, identities) ? list : list.withoutHashes
    }
}

extension [ACL] {
    /// The list with `x` in place of each password hash.
    package var withoutHashes: [ACL] {
        if self == ACL.openToAll { return self }
        return map { entry in
            guard let user = entry.identity.digestUser else { return entry }
            return ACL(entry.permissions, "digest", ByteString(user.bytes + [UInt8](":x".utf8)))
        }
    }
}

extension Identity {
    /// Whether this is a valid ACL identity on a server that has its scheme enabled.
    package var isWellFormed: Bool {
        switch scheme {
        case "world": id == "anyone"
        case "digest": AccessControl.isDigestID(id)
        case "sasl": SASLPolicy.isValid(id)
        case X509Policy.scheme: DistinguishedNameSyntax.isValid(id)
        case "ip": IPRange(id) != nil
        default: false
        }
    }
}
