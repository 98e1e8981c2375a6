package import AviaryWire

/// Checks permissions on a node, and validates ACLs before they are set.
///
/// Source: ZooKeeperServer.checkACL and PrepRequestProcessor.fixupACL, ZooKeeper 3.9.5.
struct AccessControl: Sendable {
    /// The schemes that a server can turn off.
    struct Schemes: OptionSet, Sendable {
        let rawValue: UInt8

        static let digest = Schemes(rawValue: 1)
        static let sasl = Schemes(rawValue: 2)
        static let x509 = Schemes(rawValue: 4)
    }

    /// `skipACL`: ACL checks are disabled, so every operation is allowed.
    private let isOff: Bool
    /// The schemes that ACLs may name.
    private let schemes: Schemes
    private let sasl: SASLPolicy

    /// `ServerSettings.maximumACLEntries`.
    private let maximumEntries: Int
    /// The maximum size of an ACL in the log: half of the transaction limit.
    private let maximumBytes: Int

    init(_ settings: ServerSettings, _ authentication: Authentication) {
        isOff = settings.skipACL
        maximumEntries = settings.maximumACLEntries
        maximumBytes = settings.maximumTransactionBytes / 2
        sasl = authentication.sasl
        schemes = [
            authentication.digest != nil ? .digest : [], authentication.sasl.isInACLs ? .sasl : [],
            authentication.x509.isInACLs ? .x509 : [],
        ]
    }

    // MARK: Checking permissions

    func permits(_ acl: ExaminedACL, _ needed: Permissions, _ identities: [Identity]) -> Bool {
        if isOff || !acl.worldPermissions.isDisjoint(with: needed) { return true }
        return identities.contains { grants(acl, needed, to: $0) || $0 == .superUser }
    }

    func check(
        _ acl: ExaminedACL, _ needed: Permissions, _ identities: [Identity]
    ) throws(ZooKeeperError) {
        if !permits(acl, needed, identities) { throw .noAuth }
    }

    private func grants(_ acl: ExaminedACL, _ needed: Permissions, to own: Identity) -> Bool {
        guard own.isAddress else {
            guard let login = Login(own, schemes, sasl) else { return false }
            return acl.list.contains { entry in
                login.isNamed(by: entry.identity) && !entry.permissions.isDisjoint(with: needed)
            }
        }
        guard !acl.addressRules.isEmpty, let address = IPAddress(own.id.bytes.raw) else {
            return false
        }
        return acl.addressRules.contains { rule in
            rule.range.contains(address) && !rule.permissions.isDisjoint(with: needed)
        }
    }

    /// Whether the identity of a tenant, which is written like that of an ACL entry, matches a client.
    func matches(_ wanted: Identity, _ identities: [Identity]) -> Bool {
        if wanted.isAddress { return IPRange(wanted.id)?.contains(anyOf: identities) == true }
        return wanted == ACL.openToAll[0].identity
            || identities.contains { Login($0, schemes, sasl)?.isNamed(by: wanted) == true }
    }

    /// The ACL with its digest hashes masked, or unchanged if the caller has the admin permission.
    func masked(_ acl: ExaminedACL, for identities: [Identity]) -> [ACL] {
        permits(acl, .admin, identities) ? acl.list : acl.list.withoutHashes
    }

    // MARK: Validating lists

    /// Refuses a null or empty list, and one that is too long to be worth examining.
    func checkEntryCount(_ count: Int?) throws(ZooKeeperError) {
        guard let count, (1...maximumEntries).contains(count) else { throw .invalidACL }
    }

    /// The list to store in place of a requested one: `auth` entries are replaced by the caller's
    /// identities, and duplicates are removed. Nil if the requested list is stored as it is.
    func replacement(
        of acl: ExaminedACL, for identities: [Identity]
    ) throws(ZooKeeperError) -> [ACL]? {
        guard schemes.isSuperset(of: acl.schemes) else { throw .invalidACL }
        if acl.isNormal {
            guard acl.encodedByteCount <= maximumBytes else { throw .invalidACL }
            return nil
        }

        var result: [ACL] = []
        for entry in acl.list.uniqued() {
            guard entry.identity.scheme == Scheme.auth else {
                guard entry.identity.isWellFormed else { throw .invalidACL }
                result.append(entry)
                continue
            }
            let countBefore = result.count
            for identity in identities where standsInForAuth(identity) {
                result.append(ACL(entry.permissions, identity.scheme, identity.id))
            }
            if result.count == countBefore { throw .invalidACL }
        }

        result = result.uniqued()
        let bytes = result.reduce(0) { $0 + $1.byteCount }
        guard result.count <= maximumEntries, bytes <= maximumBytes else { throw .invalidACL }
        return result
    }

    private func standsInForAuth(_ identity: Identity) -> Bool {
        identity.scheme == Scheme.digest || identity.scheme == Scheme.x509
            || identity.scheme == Scheme.sasl && schemes.contains(.sasl)
    }

    /// Whether the id has two parts under Java's `split`, which drops trailing empty parts.
    fileprivate static func isDigestID(_ id: ByteString) -> Bool {
        let parts = id.bytes.split(
            separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
        return parts.lastIndex { !$0.isEmpty } == 1
    }
}

/// An identity that a client has by logging in, ready to be compared with the entries of an ACL.
private struct Login {
    private let identity: Identity
    private var matchesEveryID = false
    /// An id that stands for every user of the scheme.
    private var wildcard: ByteString?

    /// Nil if no entry can name the identity. A certificate's subject counts even where new ACLs may not
    /// name it.
    @inline(__always)
    init?(_ identity: Identity, _ schemes: AccessControl.Schemes, _ sasl: SASLPolicy) {
        let scheme = AccessControl.Schemes(named: identity.scheme)
        guard !scheme.isDisjoint(with: schemes.union(.x509)) else { return nil }
        self.identity = identity
        if scheme == .sasl {
            matchesEveryID = identity.id.isEqual(to: SASLPolicy.matchesEveryEntry)
            wildcard = sasl.anyUser
        }
    }

    @inline(__always)
    func isNamed(by wanted: Identity) -> Bool {
        (wanted.id.isEqual(to: identity.id) || matchesEveryID || wanted.id == wildcard)
            && wanted.scheme.isEqual(to: identity.scheme)
    }
}

/// Constants, because a literal would be converted to bytes on every comparison.
private enum Scheme {
    static let world: ByteString = "world"
    static let auth: ByteString = "auth"
    static let digest: ByteString = "digest"
    static let ip: ByteString = "ip"
    static let sasl = SASLPolicy.scheme
    static let x509 = X509Policy.scheme
}

extension AccessControl.Schemes {
    /// Empty for any other scheme.
    init(named name: ByteString) {
        switch name {
        case Scheme.digest: self = .digest
        case Scheme.sasl: self = .sasl
        case Scheme.x509: self = .x509
        default: self = []
        }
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
        case Scheme.world: self == ACL.openToAll[0].identity
        case Scheme.digest: AccessControl.isDigestID(id)
        case Scheme.sasl: SASLPolicy.isValid(id)
        case Scheme.x509: DistinguishedNameSyntax.isValid(id)
        case Scheme.ip: IPRange(id) != nil
        default: false
        }
    }

    var isAddress: Bool { scheme.isEqual(to: Scheme.ip) }
}

extension ByteString {
    /// Like `==`, which compares one byte at a time.
    @inline(__always)
    func isEqual(to other: ByteString) -> Bool { bytes.raw.isEqual(to: other.bytes.raw) }
}
