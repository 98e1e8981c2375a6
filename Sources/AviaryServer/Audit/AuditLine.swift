import AviaryCore
import AviaryText
import AviaryWire

/// A line in the format of Apache's audit log: tab-separated fields, with empty ones omitted.
///
/// Source: AuditEvent and Slf4jAuditLogger, ZooKeeper 3.9.5.
struct AuditLine: Sendable {
    let isFailure: Bool
    let text: String

    /// - Parameter owner: the user that the server runs as. Entries without a client, such as a
    ///   session expiry, are attributed to this user.
    init(_ entry: AuditEntry, owner: String) {
        var fields = [("session", "\(entry.session)")]
        if entry.host.bytes.isEmpty {
            fields.append(("user", owner))
        } else {
            fields.append(("user", Self.users(entry.identities)))
            fields.append(("ip", "\(entry.host)"))
        }
        fields.append(("operation", entry.operation.name))
        if let path = entry.path { fields.append(("znode", "\(path)")) }
        if case .create(let flags) = entry.operation {
            fields.append(("znode_type", Self.types[flags] ?? "persistent"))
        }
        if case .setACL(let acl) = entry.operation {
            fields.append(("acl", acl.map(\.auditText).joined(separator: ",")))
        }
        if let zxid = entry.takenOver { fields.append(("taken_over", "\(zxid)")) }
        self.init(
            fields, isFailure: !entry.isSuccess, result: entry.isSuccess ? "success" : "failure")
    }

    /// A line for the server's start or stop.
    init(server operation: String, result: String, owner: String) {
        self.init([("user", owner), ("operation", operation)], isFailure: false, result: result)
    }

    private init(_ fields: [(String, String)], isFailure: Bool, result: String) {
        self.isFailure = isFailure
        text = (fields + [("result", result)]).map { "\($0.0)=\(Self.escaped($0.1))" }
            .joined(separator: "\t")
    }

    /// Source: CreateMode, ZooKeeper 3.9.5.
    private static let types: [Int32: String] = [
        1: "ephemeral", 2: "persistent_sequential", 3: "ephemeral_sequential", 4: "container",
        5: "persistent_with_ttl", 6: "persistent_sequential_with_ttl",
    ]

    /// Lists `ip` identities last, since they are the least informative.
    private static func users(_ identities: [Identity]) -> String {
        let named = identities.filter { $0.scheme != "ip" }
        return (named + identities.filter { $0.scheme == "ip" }).map { identity in
            let id = "\(identity.id)"
            switch identity.scheme {
            // Anybody can choose a digest user name, so it must not resemble a list or a
            // certificate subject.
            case "digest": return escaped("\(identity.digestUser ?? "")", also: ",=")
            case "unverified": return "unverified:\(id)"
            case "super": return "super"
            default: return id
            }
        }.joined(separator: ",")
    }

    /// Escapes control characters, so that a node name cannot forge a field or a line.
    private static func escaped(_ text: String, also others: String = "") -> String {
        let isSpecial = { (scalar: Unicode.Scalar) in
            scalar.isControl || others.unicodeScalars.contains(scalar)
        }
        guard text.unicodeScalars.contains(where: isSpecial) else { return text }
        return text.unicodeScalars.map { scalar in
            guard isSpecial(scalar) else { return String(scalar) }
            if scalar.value > 0xFF { return scalar.escaped(asASCII: true) }
            return "\\x" + (scalar.value < 16 ? "0" : "") + String(scalar.value, radix: 16)
        }.joined()
    }
}

extension AuditEntry.Operation {
    fileprivate var name: String {
        switch self {
        case .create: "create"
        case .delete: "delete"
        case .setData: "setData"
        case .setACL: "setAcl"
        case .multi: "multiOperation"
        case .reconfigure: "reconfig"
        case .expiry: "ephemeralZNodeDeletionOnSessionCloseOrExpire"
        case .closeSession: "closeSession"
        case .snapshot: "snapshot"
        case .restore: "restore"
        case .shed: "shed"
        case .reload: "reload"
        case .changes: "changes"
        case .backup: "backup"
        }
    }
}

extension ACL {
    /// The entry as text, such as `world:anyone:cdrwa`.
    fileprivate var auditText: String {
        let id =
            identity.scheme == "digest"
            ? String("\(identity.id)".prefix { $0 != ":" }) : "\(identity.id)"
        return "\(identity.scheme):\(id):\(ACLText.letters(permissions))"
    }
}
