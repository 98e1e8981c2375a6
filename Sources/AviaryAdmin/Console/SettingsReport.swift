import AviaryConfiguration
import AviaryCore
import AviaryServer
import AviaryWire
import Zab

/// The console's Settings page: the effective settings, and where each was set.
struct SettingsReport {
    let monitor: Monitor
    private var configuration: ServerConfiguration { monitor.currentSettings }

    var json: AdminJSON {
        let members = memberLines
        let sections = ConfigurationKey.sections.map { section -> AdminJSON in
            let own = section.keys.flatMap { rows(of: $0) }
            let isOfMembers = section.keys.contains { $0.name == "server.*" }
            return .object([
                ("title", .string(section.title)),
                ("settings", .array(isOfMembers ? members + own : own)),
            ])
        }
        return .object([
            ("file", configuration.file.map { .string($0) } ?? .null),
            ("sections", .array(sections)), ("ineffective", .array(ineffective)),
        ])
    }

    private func row(
        _ name: String, of key: ConfigurationKey?, _ value: String, isDefault: Bool = false,
        _ entry: PropertiesText.Entry?
    ) -> AdminJSON {
        .object([
            ("key", .string(name)), ("value", .string(value)),
            ("unit", .string(key?.setting?.unit ?? "")), ("isDefault", .bool(isDefault)),
            ("line", line(of: entry)), ("source", .string(entry?.source ?? "")),
            ("meaning", .string(key?.meaning ?? "")),
        ])
    }

    /// The entry's line number. Null if the entry is not in the file, because it comes from
    /// `source`, or is not set.
    private func line(of entry: PropertiesText.Entry?) -> AdminJSON {
        guard let entry, entry.source == nil, configuration.file != nil else { return .null }
        return .number(entry.line)
    }

    private func rows(of key: ConfigurationKey) -> [AdminJSON] {
        if let (value, isDefault) = configuration.shownValue(of: key) {
            let entry = configuration.origins[key.name]
            return [
                row(key.name, of: key, value, isDefault: isDefault && entry == nil, entry)
            ]
        }
        guard case .family = key.use else { return [] }
        return configuration.origins.entries.filter {
            ConfigurationKey.named($0.key)?.name == key.name && !EnsembleReader.reads($0.key)
        }.map { row($0.key, of: key, $0.value, $0) }
    }

    /// The current members, which a reconfiguration may have changed.
    private var memberLines: [AdminJSON] {
        let ensemble = monitor.read { $0.ensemble }
        let lines = ensemble.map { "\($0.text)" } ?? ""
        return lines.split(separator: "\n").compactMap { line in
            guard let equals = line.firstIndex(of: "="), EnsembleReader.reads(String(line)) else {
                return nil
            }
            let key = String(line[..<equals])
            return row(
                key, of: ConfigurationKey.named(key), String(line[line.index(after: equals)...]),
                configuration.origin(ofMemberKey: key))
        }
    }

    /// Keys that are set but have no effect. Their values are hidden, since a value may be a
    /// secret.
    private var ineffective: [AdminJSON] {
        configuration.origins.entries.compactMap { entry in
            guard let reason = Self.reason(for: entry.key) else { return nil }
            return .object([
                ("key", .string(entry.key)), ("line", line(of: entry)),
                ("source", .string(entry.source ?? "")), ("reason", .string(reason)),
            ])
        }
    }

    /// Why a key has no effect; nil if the key has an effect.
    private static func reason(for name: String) -> String? {
        guard let key = ConfigurationKey.named(name) else { return "it is not a key of zoo.cfg" }
        switch key.use {
        case .setting, .family: return nil
        case .none(let reason, _): return reason
        case .silent: return "it does not apply to Aviary"
        case .refused: return "it cannot be changed in Aviary"
        }
    }
}
