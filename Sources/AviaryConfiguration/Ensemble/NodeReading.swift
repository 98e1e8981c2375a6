import AviaryCore
import AviaryWire

/// Reads the settings node with the parser of `zoo.cfg`. Unlike a file, the node must not stop a
/// server, so an unusable line is left out.
struct NodeReading {
    /// The lines that are usable.
    private(set) var lines = EnsembleSettings()
    /// Why each other line is not, in the order of the lines. What follows from leaving out a line
    /// comes after that line's own problem.
    var problems: [ConfigurationError] { found.sorted { $0.line < $1.line }.map(\.problem) }
    private var found: [(line: Int, problem: ConfigurationError)] = []
    private var reading = ZooCfgReading(file: "\(EnsembleSettings.path)")

    init(_ text: String) {
        // The last entry of a key wins. The keys of a tenant or a grant are read together.
        var groups: [String: [String: PropertiesText.Entry]] = [:]
        for entry in admissibleEntries(of: text) {
            let name = entry.key.utf8.lastIndex(of: UInt8(ascii: ".")).map { entry.key[..<$0] }
            groups[name.map(String.init) ?? entry.key, default: [:]][entry.key] = entry
        }

        for (_, group) in groups.sorted(by: { $0.key < $1.key }) {
            take(group.values.sorted { $0.line < $1.line })
        }
    }

    /// A configuration that has only the usable lines.
    var configuration: ServerConfiguration { reading.configuration }

    private mutating func note(_ problem: ConfigurationError) {
        found.append((problem.line ?? 0, problem))
    }

    private mutating func admissibleEntries(of text: String) -> [PropertiesText.Entry] {
        var entries: [PropertiesText.Entry] = []
        for result in PropertiesText.results(of: text) {
            switch result {
            case .failure(let error):
                note(ConfigurationError(file: reading.file, line: error.line, reason: error.reason))
            case .success(var entry):
                entry.key = entry.key.trimmed
                entry.value = entry.value.trimmed
                if let reason = Self.objection(to: entry) {
                    note(reading.refusal(entry, reason))
                } else {
                    entries.append(entry)
                }
            }
        }
        return entries
    }

    /// Why the node may not hold an entry, even if a file may.
    private static func objection(to entry: PropertiesText.Entry) -> String? {
        guard EnsembleSettings.allows(entry.key) else {
            return "is not a setting of the ensemble; those are \(EnsembleSettings.keyNames)"
        }
        let line = entry.key + entry.value
        let isASCII = line.utf8.count == line.utf16.count
        if !isASCII, line.unicodeScalars.contains("\u{FFFD}") { return "is not valid UTF-8" }

        let values =
            entry.key == EnsembleSettings.blockedKey
            ? ZooCfgReading.items(of: entry.value) : [entry.value]
        if values.contains(where: { $0.hasPrefix("digest:") }) {
            return
                "has a password's hash, which every client could read here; keep it in each zoo.cfg"
        }
        return nil
    }

    /// Leaves out one line after the other, until the parser takes the rest.
    private mutating func take(_ group: [PropertiesText.Entry]) {
        var (group, lastLine) = (group, 0)
        while !group.isEmpty {
            do throws(ConfigurationError) {
                try reading.takeEnsembleSetting(group)
                for entry in group { lines[entry.key] = entry.value }
                return
            } catch {
                lastLine = max(lastLine, error.line ?? 0)
                found.append((lastLine, error))
                group.remove(at: group.firstIndex { $0.line == error.line } ?? 0)
            }
        }
    }
}

extension ZooCfgReading {
    /// Takes the keys of one tenant or grant, or a single other key.
    fileprivate mutating func takeEnsembleSetting(_ entries: [PropertiesText.Entry])
        throws(ConfigurationError)
    {
        let entry = entries[0]
        switch entry.key {
        case "acl.inherit": try takeInheritance(entry)
        case "enforceQuota": try take(entry)
        case EnsembleSettings.blockedKey: try takeBlockedIdentities(entry)
        case _ where entry.key.hasPrefix("tenant."): try takeTenants(entries)
        default: try takeFeedGrants(entries)
        }
    }
}
