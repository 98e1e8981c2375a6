package import AviaryWire

/// The name of an application that `aviary tenant` manages. Its subtree and its settings follow from it.
package struct TenantName: Hashable, Sendable, CustomStringConvertible {
    package let description: String

    /// Nil unless the text consists of letters, digits, dots, hyphens and underscores, and fits into a key.
    package init?(_ text: String) {
        let isPlain = text.allSatisfy {
            $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0))
        }
        guard isPlain, let first = text.first, first != ".", first != "-" else { return nil }

        description = text
        guard key.count <= Self.maximumKeyLength else { return nil }
    }

    private static let maximumKeyLength = 64

    /// The names of these top-level nodes, by their keys. This is the way back from `key`.
    package static func byKey(_ topLevelNames: [String]) -> [String: TenantName] {
        let names = topLevelNames.sorted().compactMap(TenantName.init)
        return Dictionary(names.map { ($0.key, $0) }) { first, _ in first }
    }

    package var subtree: Path { .root / description }

    /// The NAME in `tenant.NAME.FIELD`, which can have no dots or hyphens. They become underscores,
    /// and a suffix keeps `my-app`, `my.app` and `my_app` apart.
    ///
    /// Keys are stored in the ensemble's settings, so this must never change.
    package var key: String {
        let plain = String(description.map { "-.".contains($0) ? "_" : $0 })
        if plain == description { return plain }

        let hash = description.utf8.reduce(0) { ($0 * 31 + Int($1)) % 4093 }
        return plain + "_" + String(0x1000 + hash, radix: 16).dropFirst()
    }
}
