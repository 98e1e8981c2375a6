import AviaryWire

/// A random id embedded in a node's name, so that the node can be found if the reply to its create
/// is lost.
public struct ProtectionID: Hashable, Sendable, CustomStringConvertible {
    /// 32 hexadecimal digits, in kazoo's format.
    public let hexadecimal: String

    /// Creates a random id. Its first digit is a letter, so a node name that starts with the id
    /// sorts after Curator's names, which start with `_c_`.
    public init() {
        let first = "abcdef".randomElement() ?? "a"
        hexadecimal = String(first) + (1..<32).map { _ in Self.digits.randomElement() ?? "0" }
    }

    private static let digits = Array("0123456789abcdef")

    /// The hyphenated UUID form that Curator uses.
    public var description: String {
        var text = hexadecimal
        for place in [8, 13, 18, 23] {
            text.insert("-", at: text.index(text.startIndex, offsetBy: place))
        }
        return text
    }

    /// Whether the node name contains this id.
    public func isIn(_ name: String) -> Bool {
        name.contains(description) || name.contains(hexadecimal)
    }

    /// Adds the id to the node name in Curator's format, unless the name already contains it.
    func protect(_ path: Path) -> Path {
        guard let parent = path.parent, !isIn(path.lastComponent) else { return path }
        return parent / "_c_\(self)-\(path.lastComponent)"
    }
}
