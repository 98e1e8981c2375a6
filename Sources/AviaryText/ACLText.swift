package import AviaryWire

/// The text form of ACLs: comma-separated `scheme:id:perms` entries.
package enum ACLText {
    /// Why an entry is refused, as a clause.
    package struct Problem: Error {
        package let reason: String
    }

    private static let schemes = ["auth", "digest", "ip", "sasl", "world", "x509"]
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

    // MARK: The strict parser

    /// Parses the ACL of an `ExportLine`, whose entries are permissions, scheme and id.
    package static func list(exported entries: [[String]]) throws(Problem) -> [ACL] {
        guard !entries.isEmpty, entries.allSatisfy({ $0.count == 3 }) else {
            throw Problem(reason: #"it is not a list such as [["cdrwa","world","anyone"]]"#)
        }
        return try entries.map { fields throws(Problem) in
            try entry(letters: fields[0][...], scheme: fields[1][...], id: fields[2][...])
        }
    }

    /// Parses one `scheme:id:perms` per line.
    package static func list(lines text: String) throws(Problem) -> [ACL] {
        let misshapen = Problem(
            reason: "enter one entry per line, as in world:anyone:r or auth::cdrwa")
        let lines = text.split(whereSeparator: \.isNewline)
        if lines.isEmpty { throw misshapen }

        return try lines.map { line throws(Problem) in
            // An id may contain separators, so a second entry would become part of the first one's id.
            let hasSecondEntry = line.split { ",;".contains($0) || $0.isWhitespace }.dropFirst()
                .contains { word in schemes.contains { word.hasPrefix($0 + ":") } }
            guard !hasSecondEntry, let fields = fields(of: line) else { throw misshapen }
            return try entry(letters: fields.letters, scheme: fields.scheme, id: fields.id)
        }
    }

    private static func entry(letters: Substring, scheme: Substring, id: Substring) throws(Problem)
        -> ACL
    {
        // A word must not pass for its letters: "read" and "add" would grant ADMIN.
        let granted = letters.compactMap(permission)
        guard Set(granted).count == letters.count else {
            throw Problem(
                reason: "\(Words.data(Array(letters.utf8))) is not a set of permissions; "
                    + "write each of the letters cdrwa at most once")
        }

        let entry = ACL(Permissions(granted), ByteString(scheme), ByteString(id))
        if entry.isMasked {
            throw Problem(
                reason:
                    "digest:\(Path.shown(entry.identity.id.bytes)) has x in place of its password "
                    + "hash, and matches no login; read the ACL with the ADMIN permission")
        }
        return entry
    }

    private static func permission(_ letter: Character) -> Permissions? {
        permissions.first { $0.letter == letter }?.permission
    }

    /// The id is everything between the first and the last colon.
    private static func fields(of item: Substring)
        -> (scheme: Substring, id: Substring, letters: Substring)?
    {
        guard let first = item.firstIndex(of: ":"), let last = item.lastIndex(of: ":"),
            first != last
        else { return nil }
        return (
            item[..<first], item[item.index(after: first)..<last], item[item.index(after: last)...]
        )
    }

    // MARK: zkCli.sh's parser

    /// Parses the argument of `setAcl` or `create`. If any entry is invalid, reports it through
    /// `complain`, in zkCli.sh's words, and returns an empty list.
    ///
    /// A comma in an id, as in `x509:CN=app,O=orders:r`, does not end the entry.
    ///
    /// Source: org.apache.zookeeper.cli.AclParser.parse, 3.9.5. Deviation: Apache's parser splits
    /// at every comma and applies the entries it could read, which can lock the caller out.
    package static func parseLikeZkCli(_ text: String, complain: (String) -> Void) -> [ACL] {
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
            lenientEntry(item[...]) {
                isValid = false
                complain($0)
            }
        }
        return isValid ? acl : []

        func isComplete(_ item: String) -> Bool {
            var isComplete = true
            _ = lenientEntry(item[...]) { _ in isComplete = false }
            return isComplete
        }
    }

    private static func lenientEntry(_ item: Substring, complain: (String) -> Void) -> ACL? {
        guard let fields = fields(of: item) else {
            complain("\(item) does not have the form scheme:id:perm")
            return nil
        }
        for letter in fields.letters where permission(letter) == nil {
            complain("Unknown perm type: \(letter)")
        }
        return ACL(
            Permissions(fields.letters.compactMap(permission)), ByteString(fields.scheme),
            ByteString(fields.id))
    }
}

extension ACL {
    /// Whether a server has put `x` in place of the password hash, as it does for a reader without
    /// the ADMIN permission. A copy of such an entry matches no login.
    package var isMasked: Bool {
        identity.scheme == "digest" && identity.id.bytes.suffix(2).elementsEqual(":x".utf8)
    }
}
