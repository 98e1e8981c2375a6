package import AviaryWire

/// Who may do what to a node, and which lists may be set.
///
/// Source: ZooKeeperServer.checkACL and PrepRequestProcessor.fixupACL, ZooKeeper 3.9.5.
struct AccessControl: Sendable {
    /// `skipACL`: everything is allowed.
    private let isOff: Bool
    private let hasDigest: Bool
    private let sasl: SASLPolicy
    private let hasX509: Bool

    /// `ServerSettings.maximumACLEntries`.
    private let maximumEntries: Int
    /// What a list may take in the log: half a transaction's share.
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
        if isOff || list == ACL.openToAll || list.isEmpty || identities.contains(.superUser) {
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

    /// What the entries allow that name one of the identities, and neither everybody nor an address. Here
    /// `skipACL` opens nothing.
    func granted(_ list: [ACL], toNamed identities: [Identity]) -> Permissions {
        list.reduce(into: []) { granted, entry in
            let isNamed = ![Scheme.world, Scheme.ip].contains(entry.identity.scheme)
            if isNamed && matches(entry.identity, identities) {
                granted.formUnion(entry.permissions)
            }
        }
    }

    /// Made once: a literal is made into bytes each time that it is compared with.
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

    /// A list as it is stored: `auth` entries replaced by who is asking, repetitions left out.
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

    /// Two parts, as Java splits them: empty ones at the end do not count.
    fileprivate static func isDigestID(_ id: ByteString) -> Bool {
        let parts = id.bytes.split(
            separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
        return parts.lastIndex { !$0.isEmpty } == 1
    }

    /// The list without what only an administrator may see.
    func masked(_ list: [ACL], for identities: [Identity]) -> [ACL] {
        if permits(list, .admin, identities) { return list }
        return list.map { entry in
            guard entry.identity.scheme == "digest" else { return entry }
            let user = entry.identity.id.bytes.prefix { $0 != UInt8(ascii: ":") }
            return ACL(
                entry.permissions, "digest", ByteString(Array(user) + [UInt8](":x".utf8)))
        }
    }
}

extension Identity {
    /// Whether an ACL could name it, on a server that has its scheme.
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
