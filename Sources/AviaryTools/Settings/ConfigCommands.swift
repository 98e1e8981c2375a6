import ArgumentParser
import AviaryCommandLine
import AviaryConfiguration
import AviaryText
import AviaryWire

struct ShowConfigCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show",
        abstract: "List the ensemble's settings, and where each comes from.",
        discussion: """
            Lists \(EnsembleSettings.keyNames), from the ensemble's node and from each member's \
            zoo.cfg. The text can be pasted at the end of a zoo.cfg, also of Aviary 1.1, so the files' own \
            lines and blockedIdentities are comments.

            With --json there is one object: settings (key, value, source and, for a file, members), \
            ignoring, unknown and warnings. The source is node, file, or overridden for a file's line that \
            is not in force.

            Example:
              aviary config show --client-dir orders/clients/admin

            Exit status: 0 listed, with a warning for each member that is down; 1 a running member does \
            not show its conf, so the list may be incomplete; 2 wrong usage, or no server serves.
            """)

    @Flag(help: "Print one JSON object.")
    var json = false

    @OptionGroup var connection: AuthenticatedServers

    func run() async throws {
        let (node, members) = try await EnsembleSettingsEditor.run(connection) {
            (try await $0.read(), $0.members)
        }

        let listing = SettingsListing(node: node, members: members)
        let output = Output()
        if json {
            output.json(listing.json)
        } else {
            output.write(Array(listing.text.utf8))
        }
        try output.finish()

        let hiding = members.filter { $0.facts != nil && !$0.isKnown && !$0.ignoresNode }
        if !hiding.isEmpty {
            throw ToolExit.found(
                "the lines in zoo.cfg of \(hiding.names) are missing; log in as an administrator")
        }
    }
}

struct SetConfigCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set",
        abstract: "Change settings of a running ensemble, for all its members.",
        discussion: """
            The keys are \(EnsembleSettings.keyNames). All arguments are stored together, or none is. \
            The command returns once every member that it can reach has applied them. The caller must be \
            an administrator, and no member may be known to ignore the settings.

            A value replaces the earlier one, except that blockedIdentities adds to its list. To unblock \
            an identity, use aviary config unset.

            \(SettingsChange.jsonHelp)

            Examples:
              aviary config set acl.inherit=/ enforceQuota=true --client-dir orders/clients/admin
              aviary config set tenant.jobs.path=/jobs tenant.jobs.watches=100000 --auth digest:super:secret

            \(SettingsChange.exitHelp)
            """)

    @Argument(help: ArgumentHelp("A setting. Its value has no escapes.", valueName: "key=value"))
    var settings: [String]

    @Flag(help: "Print one JSON object.")
    var json = false

    @OptionGroup var connection: AuthenticatedServers

    func validate() throws { _ = try parsedSettings() }

    func run() async throws {
        let wanted = try parsedSettings()
        let outcome = try await EnsembleSettingsEditor.run(connection) { editor in
            try await editor.checkPermission()
            try editor.checkSupport()
            if wanted["enforceQuota"]?.lowercased() == "false" {
                try editor.members(defining: "enforceQuota").refuseIfAny(
                    whoseFile: "sets enforceQuota")
            }

            let named = wanted.keys.filter { $0.hasSuffix(".identity") }.compactMap { wanted[$0] }
            try EnsembleSettingsEditor.checkSpelling(
                of: (named + wanted.blockedIdentities).compactMap(Identity.init(settingText:)))
            let users = wanted.tenants.compactMap(\.identity)
            try await editor.checkRecognizes(users)
            try editor.checkAdmitsLogins(of: users)

            return try await editor.change { settings in
                for key in wanted.keys where key != SettingsChange.blockedKey {
                    settings[key] = wanted[key]
                }
                for identity in wanted.blockedIdentities { settings.block(identity) }
                try Self.checkIsWhole(settings, changing: wanted.keys, editor)
            }
        }
        try SettingsChange(keys: wanted.keys, outcome: outcome).print(asJSON: json)
    }

    private func parsedSettings() throws -> EnsembleSettings {
        var wanted = EnsembleSettings()
        for setting in settings {
            guard let equals = setting.firstIndex(of: "=") else {
                throw ValidationError("write each setting as key=value, as in acl.inherit=/")
            }
            let key = String(setting[..<equals]).trimmed
            guard EnsembleSettings.allows(key) else {
                throw ValidationError(SettingsChange.foreignKey(key))
            }
            guard wanted[key] == nil else { throw ValidationError("\(key) is given twice") }

            // A size is stored as a number, which members of every release can read.
            let value = String(setting[equals...].dropFirst()).trimmed
            let size = key.hasSuffix(".bytesPerSecond") ? ByteSize(argument: value) : nil
            wanted[key] = size.map { "\($0.count)" } ?? value
        }
        if wanted[SettingsChange.blockedKey] != nil, wanted.blockedIdentities.isEmpty {
            throw ValidationError(SettingsChange.unblockingAdvice)
        }
        return wanted
    }

    /// Explains why one key of a file's tenant or grant cannot be changed on its own.
    private static func checkIsWhole(
        _ settings: EnsembleSettings, changing keys: [String], _ editor: EnsembleSettingsEditor
    ) throws {
        for key in keys where !SettingsListing.mergedKeys.contains(key) {
            let prefix = key.split(separator: ".").dropLast().map { "\($0)." }.joined()
            let required = ["identity", "path"].count { settings[prefix + $0] != nil }
            let defining = editor.members(defining: prefix)
            if required >= (key.hasPrefix("feed.") ? 2 : 1) || defining.isEmpty { continue }
            throw EnsembleSettingsEditor.Refusal(
                description:
                    "\(prefix)* comes from zoo.cfg of \(defining.names), and the ensemble's "
                    + "settings replace it only as a whole. Set all its keys at once; "
                    + "`aviary config show` lists them")
        }
    }
}

struct UnsetConfigCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "unset",
        abstract: "Remove settings of a running ensemble.",
        discussion: """
            All keys are removed together, or none is. A line in a member's zoo.cfg stays in force, so a \
            key that only a file has is refused. The caller must be an administrator.

            \(SettingsChange.jsonHelp)

            blockedIdentities is not removed as a whole. Name each identity that you want to unblock.

            Examples:
              aviary config unset tenant.jobs.watches --client-dir orders/clients/admin
              aviary config unset blockedIdentities=sasl:app --auth digest:super:secret

            \(SettingsChange.exitHelp)
            """)

    @Argument(help: ArgumentHelp("A key, or blockedIdentities=IDENTITY.", valueName: "key"))
    var keys: [String]

    @Flag(help: "Print one JSON object.")
    var json = false

    @OptionGroup var connection: AuthenticatedServers

    private static let unblocking = SettingsChange.blockedKey + "="

    private var wholeKeys: [String] { keys.filter { !$0.hasPrefix(Self.unblocking) } }

    private var unblocked: [String] {
        keys.filter { $0.hasPrefix(Self.unblocking) }.map {
            String($0.dropFirst(Self.unblocking.count)).trimmed
        }
    }

    func validate() throws {
        var list = EnsembleSettings()
        for identity in unblocked {
            list[SettingsChange.blockedKey] = identity
            if list.blockedIdentities != [identity] {
                throw ValidationError(SettingsChange.unblockingAdvice)
            }
        }
    }

    func run() async throws {
        let outcome = try await EnsembleSettingsEditor.run(connection) { editor in
            try await editor.checkPermission()

            // A leader that ignores the node may have stored any key, which must be removable.
            let stored = try await editor.read()
            for key in wholeKeys where stored[key] == nil { try Self.checkAbsent(key, editor) }
            for identity in unblocked { try editor.checkFilesAdmit(identity) }

            return try await editor.change { settings in
                for identity in unblocked {
                    settings.blockedIdentities.removeAll { $0 == identity }
                }
                if wholeKeys.contains(SettingsChange.blockedKey),
                    !settings.blockedIdentities.isEmpty
                {
                    throw UsageError(SettingsChange.unblockingAdvice)
                }
                for key in wholeKeys { settings[key] = nil }
            }
        }

        let changed = wholeKeys + (unblocked.isEmpty ? [] : [SettingsChange.blockedKey])
        try SettingsChange(keys: Set(changed).sorted(), outcome: outcome).print(asJSON: json)
    }

    /// Refuses a key that is not in the node, if success would suggest that it no longer holds.
    private static func checkAbsent(_ key: String, _ editor: EnsembleSettingsEditor) throws {
        guard EnsembleSettings.allows(key) else { throw UsageError(SettingsChange.foreignKey(key)) }
        guard EnsembleSettings.isWellFormed(key) else {
            throw UsageError(
                "\(key) is not a key; name each one as `aviary config show` lists it")
        }

        let defining = editor.members.filter { $0.report?.file[key] != nil }
        try defining.refuseIfAny(whoseFile: "sets \(key)")
    }
}

/// The result of `set` or `unset`.
private struct SettingsChange {
    let keys: [String]
    let outcome: EnsembleSettingsEditor.Outcome

    static let jsonHelp =
        "With --json there is one object: changed, settings (key, value, previous), notes, ignoring, "
        + "unknown and warnings."
    static let exitHelp =
        "Exit status: 0 in force, with a warning for each member that could not be checked; 1 refused, "
        + "and nothing has changed; 2 wrong usage, or the servers failed."

    static let blockedKey = "blockedIdentities"
    static let unblockingAdvice =
        "identities are unblocked one at a time, as in `aviary config unset blockedIdentities=sasl:app`; "
        + "`aviary config show` lists them"

    static func foreignKey(_ key: String) -> String {
        "\(key) is not a setting of the ensemble; those are \(EnsembleSettings.keyNames). "
            + "Other keys belong in each zoo.cfg"
    }

    func print(asJSON: Bool) throws {
        let output = Output()
        if asJSON {
            output.json(json)
        } else {
            for line in keys.map(line) + notes { output.line(Path.shown(Array(line.utf8))) }
        }
        try output.finish()
    }

    private func line(for key: String) -> String {
        if key == Self.blockedKey { return blockingLine }
        return switch (outcome.before[key], outcome.after[key]) {
        case (nil, nil): "\(key) was not set"
        case (let old?, nil): "removed \(key)=\(old)"
        case (nil, let new?): "set \(key)=\(new)"
        case (let old?, let new?):
            old == new ? "\(key)=\(new) was set already" : "set \(key)=\(new), in place of \(old)"
        }
    }

    private var blockingLine: String {
        let (old, new) = (outcome.before.blockedIdentities, outcome.after.blockedIdentities)
        let changes =
            new.filter { !old.contains($0) }.map { "blocked \($0)" }
            + old.filter { !new.contains($0) }.map { "unblocked \($0)" }
        if !changes.isEmpty { return changes.joined(separator: "; ") }
        return "unchanged: \(Self.blockedKey)=\(new.joined(separator: ";"))"
    }

    /// What the members' files add to these keys, or lose to them.
    private var notes: [String] {
        var notes: [String] = []
        for key in keys {
            let adding = outcome.members.filter { $0.report?.file[key] != nil }
            if !adding.isEmpty {
                notes.append("note: zoo.cfg of \(adding.names) sets \(key), which is in force")
            }
        }

        let overridden = outcome.members.filter { $0.report?.overridden.keys.isEmpty == false }
        if !overridden.isEmpty, !keys.allSatisfy(SettingsListing.mergedKeys.contains) {
            notes.append(
                "note: the ensemble's settings override lines in zoo.cfg of \(overridden.names); "
                    + "`aviary config show` lists them")
        }
        return notes
    }

    private var json: JSONObject {
        let settings: [JSONObject] = keys.map {
            [
                "key": $0, "value": outcome.after[$0] ?? JSONObject.null,
                "previous": outcome.before[$0] ?? JSONObject.null,
            ]
        }
        return outcome.members.json.adding([
            "changed": outcome.isChanged, "settings": settings, "notes": notes,
        ])
    }
}
