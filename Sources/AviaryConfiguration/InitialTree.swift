package import AviaryWire

/// The ACLs and top-level nodes that a new ensemble starts with.
package struct InitialTree: Sendable, Hashable {
    package struct Subtree: Sendable, Hashable {
        package let path: Path
        /// The subject of the owner's certificate.
        package let owner: ByteString
    }

    /// Whether only the superuser may change `/` and create nodes in it.
    package var closesRoot = false
    /// The subtrees and their owners, as in `/app:CN=app,O=orders;/jobs:CN=jobs,O=orders`.
    var subtreesText: String?
    package private(set) var subtrees: [Subtree] = []

    /// SASL users, comma-separated.
    var saslOwnersText: String?

    /// The SASL users who get all permissions on `/`. Nobody else gets any permission on `/`.
    package var saslOwners: [ByteString] {
        (saslOwnersText ?? "").split(separator: ",").map { String($0).trimmed }
            .filter { !$0.isEmpty }.map { ByteString($0) }
    }

    /// Reads `subtreesText`.
    ///
    /// - Returns: the configuration error; nil if the keys are valid.
    mutating func finish(hasSuperuser: Bool, hasSASLProvider: Bool) -> String? {
        for entry in (subtreesText ?? "").split(separator: ";") {
            let parts = entry.split(separator: ":", maxSplits: 1).map { String($0).trimmed }
            guard parts.count == 2, Self.isTopLevel(parts[0]), parts[1].contains("=") else {
                return "initialTree.subtrees has \"\(String(entry).onOneLine)\"; write a top-level "
                    + "path and its owner's subject, as in /app:CN=app,O=orders"
            }
            subtrees.append(Subtree(path: Path(parts[0]), owner: ByteString(parts[1])))
        }
        if !saslOwners.isEmpty && !hasSASLProvider {
            return
                "initialTree.saslOwners needs authProvider.1=\(SecurityConfiguration.Provider.sasl.rawValue)"
        }
        if closesRoot && !saslOwners.isEmpty {
            return
                "initialTree.closeRoot=true and initialTree.saslOwners both set the ACL of /; remove one"
        }
        if !subtrees.isEmpty && !closesRoot {
            return "initialTree.subtrees needs initialTree.closeRoot=true"
        }
        return closesRoot && !hasSuperuser
            ? "initialTree.closeRoot=true needs X509AuthenticationProvider.superUser, who then owns /"
            : nil
    }

    private static func isTopLevel(_ path: String) -> Bool {
        let name = path.dropFirst()
        return path.hasPrefix("/") && !["", ".", "..", "zookeeper"].contains(name)
            && name.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F && $0 != UInt8(ascii: "/") }
    }
}
