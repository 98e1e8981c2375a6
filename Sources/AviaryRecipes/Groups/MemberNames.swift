import AviaryClient

/// The naming scheme for members' nodes.
public enum MemberNames: Sendable {
    /// `<id>`, as in Curator's `GroupMember`. The node holds the member's data.
    case id
    /// `<hex>-<id>`, as in kazoo's `ShallowParty`. The node holds the member's data; kazoo leaves
    /// it empty.
    case shallowParty
    /// `<hex>__party__`, as in kazoo's `Party`. The data is the id, so members cannot have data of
    /// their own.
    case party

    private static let partyMark = "__party__"

    /// The node's name, and whether the server appends a number to it.
    func name(for id: String?) -> (name: String, isSequential: Bool) {
        let unique = ProtectionID().hexadecimal
        return switch self {
        case .id: id.map { ($0, false) } ?? ("member-", true)
        case .shallowParty: ("\(unique)-\(id ?? unique)", false)
        case .party: (unique + Self.partyMark, false)
        }
    }

    /// The member id that a node represents; nil if the node is not a member.
    func id(of node: CachedNode) -> String? {
        let name = node.path.lastComponent
        return switch self {
        case .id: name.withoutProtection
        case .shallowParty:
            name.unicodeScalars.firstIndex(of: "-").map {
                String(name.unicodeScalars[$0...].dropFirst())
            } ?? name
        case .party: name.hasSuffix(Self.partyMark) ? node.text : nil
        }
    }
}

extension String {
    /// The name without the `_c_<id>-` prefix of a protected create.
    var withoutProtection: String {
        let length = 3 + 36 + 1
        guard hasPrefix("_c_"), utf8.count > length, utf8.dropFirst(length - 1).first == 0x2d else {
            return self
        }
        return String(decoding: utf8.dropFirst(length), as: UTF8.self)
    }
}
