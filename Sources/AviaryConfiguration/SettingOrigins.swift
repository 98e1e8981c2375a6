/// The entries that a configuration was made of, of each key the one that counts.
package struct SettingOrigins: Sendable {
    package var entries: [PropertiesText.Entry] = []

    package subscript(key: String) -> PropertiesText.Entry? { entries.first { $0.key == key } }
}

/// Configurations with the same settings are the same, wherever these were written.
extension SettingOrigins: Hashable {
    package static func == (_: SettingOrigins, _: SettingOrigins) -> Bool { true }

    package func hash(into _: inout Hasher) {}
}

extension ServerConfiguration {
    /// Where a `server.N` or similar key is set: in `zoo.cfg`, or else in the dynamic configuration.
    package func origin(ofMemberKey key: String) -> PropertiesText.Entry? {
        origins[key]
            ?? dynamicConfigFile.map {
                PropertiesText.Entry(key: key, value: "", line: 0, source: $0)
            }
    }
}
