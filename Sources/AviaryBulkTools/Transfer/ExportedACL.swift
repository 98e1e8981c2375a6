import AviaryText
import AviaryWire

/// The `acl` member of an export's line.
struct ExportedACL {
    /// Each has permissions, a scheme and an id.
    let entries: [[String]]

    /// Nearly every node has the open ACL, which therefore shares one array.
    func parsed() throws(ACLText.Problem) -> [ACL] {
        entries == Self.openToAll ? ACL.openToAll : try ACLText.list(exported: entries)
    }

    private static let openToAll = [["cdrwa", "world", "anyone"]]
}

extension ExportedACL: Decodable {
    /// Decoding `[[String]]` would look up types at run time for each element.
    init(from decoder: any Decoder) throws {
        var list = try decoder.unkeyedContainer()
        var entries: [[String]] = []
        while !list.isAtEnd {
            var entry = try list.nestedUnkeyedContainer()
            var fields: [String] = []
            while !entry.isAtEnd { fields.append(try entry.decode(String.self)) }
            entries.append(fields)
        }
        self.entries = entries
    }
}
