extension EnsembleSettings {
    /// The lines that a member can use.
    package var usable: EnsembleSettings { NodeReading(text).lines }

    /// Whether the node could hold a key, with the right value and beside the right other keys.
    package static func isWellFormed(_ key: String) -> Bool {
        let parts = key.split(separator: ".", omittingEmptySubsequences: false).map(String.init)
        let scopes = ["identity", "path"]
        switch parts[0] {
        case "tenant":
            return parts.count == 3 && (scopes + ZooCfgReading.tenantLimits.keys).contains(parts[2])
        case "feed": return parts.count == 3 && scopes.contains(parts[2])
        default: return allows(key)
        }
    }
}
