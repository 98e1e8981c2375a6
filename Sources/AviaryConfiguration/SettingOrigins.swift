import AviaryDigests

/// The effective entry for each key that a configuration was built from.
package struct SettingOrigins: Sendable {
    /// Without their secrets, so that they can be shown.
    package var entries: [PropertiesText.Entry] = []
    /// The values as they were written, only to tell whether one has changed.
    var values: [String: Secret<String>] = [:]

    package subscript(key: String) -> PropertiesText.Entry? { entries.first { $0.key == key } }
}

/// Origins do not affect the equality of configurations.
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
