import AviaryCommandLine
import AviaryConfiguration
import AviaryStorage
import AviarySystem

/// A container's existing `zoo.cfg`. It takes precedence over environment variables, so the
/// variables must not request security settings that the file lacks.
struct KeptConfiguration {
    private let path: String
    private let lines: [Substring]
    private let values: [String: String]

    init(path: String, text: String) throws {
        self.path = path
        lines = text.split(separator: "\n", omittingEmptySubsequences: false)
        values = try Self.values(of: text, file: path)
    }

    /// Throws if the variables request security settings that the file lacks, and warns about other
    /// settings that are ignored. The only setting that is updated is the `superDigest` of a
    /// generated file, so that the superuser's password can be rotated.
    func reconcile(with settings: ContainerSettings) throws {
        let wanted = try Self.values(of: settings.text, file: "the variables")
        let (superuser, algorithm) = (
            ContainerSecurity.superuserKey, ContainerSecurity.algorithmKey
        )
        // Ignore the key store and trust store settings: the file may use other locations and
        // passwords.
        let differing = settings.security.settings.keys.sorted()
            .filter { !$0.contains("Store.") && values[$0] != wanted[$0] }
        let ownsSuperuser =
            lines.contains(ContainerSettings.superuserComment[...])
            && lines.contains { $0.hasPrefix("\(superuser)=") }
            && values[algorithm] == wanted[algorithm]
        if let key = differing.first(where: { $0 != superuser || !ownsSuperuser }) {
            throw refusal(settings.security.variable(for: key), key)
        }
        for (variable, text) in settings.extras {
            try check(
                variable, try Self.values(of: text, file: variable).filter { wanted[$0] == $1 })
        }
        guard differing.contains(superuser), let digest = wanted[superuser] else { return }
        let updated = lines.map {
            $0.hasPrefix("\(superuser)=") ? "\(superuser)=\(digest)" : String($0)
        }
        try FileText.replace(path, with: updated.joined(separator: "\n"), isSecret: true)
    }

    private func check(_ variable: String, _ given: [String: String]) throws {
        for (key, value) in given.sorted(by: { $0.key < $1.key }) where values[key] != value {
            let protects = ContainerSecurity.isSecurityKey(key) && value.lowercased() != "false"
            // As in the official image, the file's own value overrides ZOO_CFG_EXTRA.
            if protects, values[key] == nil || variable != "ZOO_CFG_EXTRA" {
                throw refusal(variable, key)
            }
            // Do not print an unknown key, because it may be a fragment of a password.
            let name = ConfigurationKey.named(key) == nil ? "a line" : key
            writeToStandardError(
                "aviary: \(name) in \(variable) is ignored, because \(path) exists\n")
        }
    }

    private func refusal(_ variable: String, _ key: String) -> ContainerError {
        ContainerError(
            "\(variable) would set \(key), but \(path) exists and does not match; "
                + "put the setting into the file, or remove the file so that it is generated")
    }

    private static func values(of text: String, file: String) throws -> [String: String] {
        let pairs = try ZooCfg.values(of: text, file: file).sorted { $0.key < $1.key }
            .map { (ConfigurationKey.canonicalName(of: $0.key), $0.value) }
        return Dictionary(pairs) { first, _ in first }
    }
}
