package import AviaryWire

/// The text form of ACLs: comma-separated `scheme:id:perms` entries.
package enum ACLText {
    private static let permissions: [(letter: Character, permission: Permissions)] = [
        ("c", .create), ("d", .delete), ("r", .read), ("w", .write), ("a", .admin),
    ]

    /// The permissions as letters, in zkCli.sh's order.
    package static func letters(_ set: Permissions) -> String {
        String(permissions.filter { set.contains($0.permission) }.map(\.letter))
    }

    package static func text(_ acl: [ACL]) -> String {
        acl.map { "\($0.identity.scheme):\($0.identity.id):\(letters($0.permissions))" }
            .joined(separator: ",")
    }

    /// Parses a list. If any entry is invalid, reports it through `complain` and returns an empty
    /// list.
    ///
    /// A comma in an id, as in `x509:CN=app,O=orders:r`, does not end the entry.
    ///
    /// Source: org.apache.zookeeper.cli.AclParser.parse, 3.9.5. Deviation: Apache's parser splits
    /// at every comma and applies the entries it could read, which can lock the caller out.
    package static func parse(_ text: String, complain: (String) -> Void) -> [ACL] {
        var items: [String] = []
        for piece in text.split(separator: ",") {
            let startsEntry =
                piece.count { $0 == ":" } >= 2 && !piece.prefix { $0 != ":" }.contains("=")
            if let last = items.last, !startsEntry, !isComplete(last) {
                items[items.count - 1] += "," + piece
            } else {
                items.append(String(piece))
            }
        }
        var isValid = true
        let acl = items.compactMap { item in
            entry(item[...]) {
                isValid = false
                complain($0)
            }
        }
        return isValid ? acl : []

        func isComplete(_ item: String) -> Bool {
            var isComplete = true
            _ = entry(item[...]) { _ in isComplete = false }
            return isComplete
        }
    }

    /// Parses one entry. Its id may contain commas, as certificate subjects do.
    package static func entry(_ item: Substring, complain: (String) -> Void) -> ACL? {
        guard let first = item.firstIndex(of: ":"), let last = item.lastIndex(of: ":"),
            first != last
        else {
            complain("\(item) does not have the form scheme:id:perm")
            return nil
        }
        var set: Permissions = []
        for letter in item[item.index(after: last)...] {
            if let known = permissions.first(where: { $0.letter == letter }) {
                set.insert(known.permission)
            } else {
                complain("Unknown perm type: \(letter)")
            }
        }
        return ACL(
            set, ByteString(item[..<first]), ByteString(item[item.index(after: first)..<last]))
    }
}
