package import AviaryWire

/// `acl.inherit`: the paths below which a create with the default ACL gets its parent's ACL.
package struct ACLInheritance: Hashable, Sendable {
    /// Sorted, and none is within another. So members that inherit alike have equal lists.
    package let paths: [Path]

    package init(_ paths: [Path] = []) {
        let all = Set(paths)
        self.paths = all.filter { path in
            let ancestors = sequence(first: path) { $0 == .root ? nil : $0.parent }.dropFirst()
            return !ancestors.contains(where: all.contains)
        }.sorted()
    }

    /// The value of the key.
    package var text: String { paths.map(\.description).joined(separator: ",") }

    /// Whether a node passes its ACL on to new children.
    package func passesOn(from parent: Path) -> Bool { paths.contains { parent.isWithin($0) } }

    /// - Parameter parent: empty for the root.
    @inline(__always)
    func passesOn(from parent: RawSpan) -> Bool {
        for top in paths where parent.isWithin(top.bytes) { return true }
        return false
    }
}

extension RawSpan {
    /// Whether this path is `top` or below it.
    func isWithin(_ top: [UInt8]) -> Bool {
        let isRoot = top.count == 1
        if isRoot { return true }
        return extracting(first: top.count).isEqual(to: top.raw)
            && (byteCount == top.count || byte(at: top.count) == UInt8(ascii: "/"))
    }
}
