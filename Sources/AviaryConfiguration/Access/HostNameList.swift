import AviaryWire

/// The value of `admin.hostNames`.
package struct HostNameList {
    /// In the form of `name(in:)`.
    package private(set) var names: [String] = []
    /// A warning for each part that is ignored.
    private(set) var problems: [String] = []

    package init(_ text: String) {
        let entries = text.prefix { $0 != "#" }.split { ",;".contains($0) || $0.isWhitespace }
        for entry in entries.map(String.init) {
            let name = Self.name(in: entry)
            let isName = name.allSatisfy {
                $0.isASCII && ($0.isLetter || $0.isNumber || ".-_:".contains($0))
            }
            if isName, name.first != ".", !entry.contains("://") {
                names.append(name)
            } else {
                problems.append(
                    "has \(entry.onOneLine), which matches no host; write each name in full, as in "
                        + "zk1.example.com, without a scheme, quotes or wildcards")
            }
        }
        if text.contains("#") {
            problems.append("is ignored from the # on; a comment needs a line of its own")
        }
    }

    /// A host in lower case, without its port, brackets and final dot.
    package static func name(in host: String) -> String {
        let name =
            host.first == "[" ? host.dropFirst().prefix { $0 != "]" } : host.prefix { $0 != ":" }
        return name.dropLast(name.last == "." ? 1 : 0).lowercased()
    }
}
