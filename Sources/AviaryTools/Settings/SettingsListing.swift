import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryText
import AviaryWire

/// The settings of the node and of the members' files, each with its source.
struct SettingsListing {
    private enum Source: String {
        case node, file
        /// In a file, while the node's tenant or grant is in force instead.
        case overridden
    }

    /// The lines that the same members have from one source.
    private struct Group {
        let source: Source
        let members: [SettingsMember]
        var lines = EnsembleSettings()
    }

    private let node: EnsembleSettings
    private let members: [SettingsMember]

    /// The keys whose values add up, so that neither source overrides the other.
    static let mergedKeys = ["acl.inherit", "blockedIdentities", "enforceQuota"]

    init(node: EnsembleSettings, members: [SettingsMember]) {
        self.node = node.usable
        self.members = members
    }

    /// Lines that keep the node's settings in force if they are appended to any member's `zoo.cfg`. The files'
    /// own lines are comments, because they may differ between members, and lack their passwords' hashes.
    var text: String {
        var pasted = node
        var paragraphs: [String] = []

        pasted.blockedIdentities = []

        // The last line of a key wins in a file, so it must repeat the earlier one's value.
        for key in Self.mergedKeys where pasted[key] != nil {
            let sharing = members.filter { $0.report?.file[key] != nil }
            if sharing.isEmpty { continue }
            var line = EnsembleSettings()
            line[key] = Self.merged(key, [node] + sharing.compactMap { $0.report?.file })
            pasted[key] = nil
            paragraphs.append(
                "# From the ensemble's settings together with zoo.cfg of \(sharing.names):\n"
                    + line.text)
        }
        if !pasted.keys.isEmpty {
            paragraphs.insert("# From the ensemble's settings:\n" + pasted.text, at: 0)
        }
        if !node.blockedIdentities.isEmpty { paragraphs.append(blockingComment) }
        if node.keys.isEmpty { paragraphs.append("# The ensemble has no settings of its own.\n") }

        paragraphs += (groups(from: .file) + groups(from: .overridden)).map(Self.comment)
        let warnings = members.flatMap(\.warnings).map { "# Warning: \($0).\n" }
        if !warnings.isEmpty { paragraphs.append(warnings.joined()) }
        return paragraphs.joined(separator: "\n")
    }

    /// A comment, because the releases that need the pasted lines do not know this key.
    private var blockingComment: String {
        var line = EnsembleSettings()
        line.blockedIdentities = node.blockedIdentities
        return
            "# From the ensemble's settings. Aviary 1.1 and Apache cannot block, so revoke these "
            + "logins before you go back:\n#   " + line.text
    }

    var json: JSONObject {
        let shared = Group(source: .node, members: [], lines: node)
        var settings: [JSONObject] = []
        for group in [shared] + groups(from: .file) + groups(from: .overridden) {
            for key in group.lines.keys {
                settings.append([
                    "key": key, "value": group.lines[key] ?? "", "source": group.source.rawValue,
                    "members": group.source == .node ? nil : group.members.ids,
                ])
            }
        }
        return members.json.adding(["settings": settings])
    }

    private static func comment(on group: Group) -> String {
        let heading =
            group.source == .file
            ? "From zoo.cfg of \(group.members.names):"
            : "Overridden in zoo.cfg of \(group.members.names); delete them there before you paste:"
        let lines = group.lines.text.split(separator: "\n").map { "#   \($0)\n" }
        return "# \(heading)\n" + lines.joined()
    }

    private static func merged(_ key: String, _ sources: [EnsembleSettings]) -> String {
        let values = sources.compactMap { $0[key] }
        if key == "enforceQuota" { return "\(values.contains { $0.lowercased() == "true" })" }

        let paths = values.flatMap { $0.split(separator: ",") }.map { Path(String($0).trimmed) }
        return ACLInheritance(paths).text
    }

    private func groups(from source: Source) -> [Group] {
        let files = members.map { source == .file ? $0.report?.file : $0.report?.overridden }
        var groups: [Group] = []
        for key in Set(files.flatMap { $0?.keys ?? [] }).sorted() {
            for value in Set(files.compactMap { $0?[key] }).sorted() {
                let sharing = zip(members, files).filter { $1?[key] == value }.map(\.0)
                let index = groups.firstIndex { $0.members.ids == sharing.ids } ?? groups.count
                if index == groups.count { groups.append(Group(source: source, members: sharing)) }
                groups[index].lines[key] = value
            }
        }
        return groups
    }
}
