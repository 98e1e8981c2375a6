import AviaryCore
import AviaryDigests
import AviarySystem
import AviaryWire
import Zab

/// A configuration being parsed. Until it is finished, -1 means "not set", as in ZooKeeper; for
/// `initLimit` and `syncLimit`, 0 means "not set".
struct ZooCfgReading {
    let file: String
    var configuration: ServerConfiguration
    var warnings: [ConfigurationWarning] = []
    /// The line of each key's effective entry in the file.
    var lines: [String: Int] = [:]
    /// The `server.`, `group.` and `weight.` entries.
    var memberEntries: [PropertiesText.Entry] = []

    init(file: String) {
        self.file = file
        configuration = ServerConfiguration(dataDir: "", clientPort: -1)
        configuration.dataLogDir = ""
        configuration.core.minimumSessionTimeoutMilliseconds = -1
        configuration.core.maximumSessionTimeoutMilliseconds = -1
        configuration.quorum.initLimit = 0
        configuration.quorum.syncLimit = 0
    }

    /// If a key occurs more than once, the last entry wins.
    mutating func take(
        _ later: [PropertiesText.Entry], overriding flags: [PropertiesText.Entry] = []
    ) throws(ConfigurationError) {
        let entries = flags + later
        let flagSources = Set(flags.compactMap(\.source))
        memberEntries = lastForEachMember(
            entries.filter { EnsembleReader.reads($0.key) }, in: file)
        let others = entries.filter { !EnsembleReader.reads($0.key) }.map { entry in
            var entry = entry
            entry.key = ConfigurationKey.canonicalName(of: entry.key)
            return entry
        }
        var last: [String: PropertiesText.Entry] = [:]
        for entry in others {
            let other = last.updateValue(entry, forKey: entry.key)
            guard entry.source == nil else { continue }
            if let other, other.source == nil, other.value != entry.value {
                warn(entry, "replaces the value given on line \(other.line)")
            }
            if let other, let source = other.source, other.value != entry.value {
                advise(entry, "overrides the different value of \(source)")
            }
            lines[entry.key] = entry.line
        }
        let effective = others.filter { last[$0.key] == $0 }
        configuration.origins = SettingOrigins(
            entries: effective.map(\.withoutSecret) + memberEntries,
            values: Dictionary((effective + memberEntries).map { ($0.key, Secret($0.value)) }) {
                $1
            })
        for entry in others where last[entry.key] == entry {
            let count = warnings.count
            try take(entry)
            if entry.key == "skipACL", warnings.count > count { continue }
            // Do not log an unknown key's value: the key has no effect, and may be a misspelled
            // password key.
            let isKnown = ConfigurationKey.named(entry.key) != nil
            if isKnown, entry.source.map(flagSources.contains) == true {
                warn(entry, "applies, since no zoo.cfg overrides it", isNote: true)
            }
        }
        try takeTenants(others.filter { $0.key.hasPrefix("tenant.") && last[$0.key] == $0 })
        if let entry = last["administrators"] { try takeAdministrators(entry) }
        if let entry = last[EnsembleSettings.blockedKey] { try takeBlockedIdentities(entry) }
        if let entry = last["admin.hostNames"] {
            for problem in HostNameList(entry.value).problems { advise(entry, problem) }
        }
        try takeFeedGrants(others.filter { $0.key.hasPrefix("feed.") && last[$0.key] == $0 })
    }

    mutating func take(_ entry: PropertiesText.Entry) throws(ConfigurationError) {
        var advice: String {
            let meant = ConfigurationKey.name(meantBy: entry.key)
            return meant.flatMap { $0 == entry.key ? nil : "; \($0) may be meant" } ?? ""
        }
        guard let key = ConfigurationKey.named(entry.key) else {
            warn(entry, "is not a key of zoo.cfg and is ignored\(advice)")
            warnings[warnings.count - 1].isUnknownKey = true
            return
        }
        switch key.use {
        case .setting(let setting):
            if entry.value.isEmpty, try !mayBeEmpty(entry, key) { return }
            if !entry.value.isEmpty, SecretSetting.isInvalidAddress(entry.value, of: entry.key) {
                throw refusal(entry, "is not a host; write a name or an address, without a port")
            }
            try apply(setting, entry, example: key.exampleValue ?? "")
        case .none(let reason, let harmless):
            if let harmless, harmless == entry.value.lowercased() { return }
            warn(entry, "has no effect: \(reason)\(advice)")
        case .silent: break
        case .refused(let reason, let harmless):
            if harmless != entry.value.lowercased() { throw refusal(entry, reason) }
        case .family where entry.key.hasPrefix("authProvider."): takeProvider(entry)
        case .family where ["tenant.", "feed."].contains(where: entry.key.hasPrefix): break
        case .family where ["administrators", EnsembleSettings.blockedKey].contains(entry.key):
            break
        case .family: configuration.security.superUsers.append(entry.value)
        }
    }

    /// Whether an empty value is applied; throws if the key needs a value. Configuration templates
    /// often leave `clientPortAddress=` empty, which Apache treats as the default.
    private mutating func mayBeEmpty(
        _ entry: PropertiesText.Entry, _ key: ConfigurationKey
    ) throws(ConfigurationError) -> Bool {
        guard let example = key.exampleValue else { return true }
        if entry.key == "clientPortAddress" {
            warn(entry, "has no value, so the server listens on all addresses")
            return false
        }
        if entry.key == "4lw.commands.whitelist" || entry.key.hasSuffix("Store.password") {
            return true
        }
        throw refusal(entry, "has no value; write \(entry.key)=\(example)")
    }

    private mutating func takeProvider(_ entry: PropertiesText.Entry) {
        if let provider = SecurityConfiguration.Provider(rawValue: entry.value) {
            configuration.security.providers.insert(provider)
        } else {
            warn(entry, "names a provider that Aviary does not have; its identities match nobody")
        }
    }
}

// MARK: - Settings that depend on several keys

extension ZooCfgReading {
    mutating func finish(
        exists: (String) -> Bool, readFile: TextFileReader
    ) throws(ConfigurationError) {
        guard !configuration.dataDir.isEmpty else {
            throw missing("dataDir", example: "/var/lib/aviary")
        }
        if configuration.dataLogDir.isEmpty { configuration.dataLogDir = configuration.dataDir }
        configuration.dataDir = try locate("dataDir", configuration.dataDir, exists)
        configuration.dataLogDir = try locate("dataLogDir", configuration.dataLogDir, exists)
        try finishEnsemble(readFile: readFile)
        try finishSessionTimeouts()
        finishEncryption()
        try finishInheritance()
        try checkSessionSecretKeys()
        if configuration.origins["networkBackup.enabled"] == nil {
            configuration.admin.servesBackups = configuration.admin.servesSnapshots
        }
        let jaasFile = configuration.security.jaasFile.map(LoginModule.path(ofFile:))
        configuration.security.jaasFile = jaasFile
        if let problem = configuration.encryption.memberSASLProblem(
            jaasFile: jaasFile, readFile: readFile)
        {
            throw ConfigurationError(file: file, line: nil, reason: problem)
        }
        if let problem = configuration.security.requiredSchemesProblem {
            throw ConfigurationError(file: file, line: nil, reason: problem)
        }
        do {
            _ = try AuthToLocalRules(configuration.security.kerberos.rules)
        } catch {
            let key = "security.auth_to_local"
            throw ConfigurationError(file: file, line: lines[key], reason: "\(key) \(error.reason)")
        }
        let hasSuperuser = configuration.security.x509SuperUser != nil
        let hasSASLProvider = configuration.security.providers.contains(.sasl)
        if let problem = configuration.security.initialTree.finish(
            hasSuperuser: hasSuperuser, hasSASLProvider: hasSASLProvider)
        {
            throw ConfigurationError(file: file, line: nil, reason: problem)
        }
        if configuration.security.shutsEveryoneOut {
            let key =
                configuration.security.sessionRequireClientSASLAuth
                ? "sessionRequireClientSASLAuth" : "enforce.auth.schemes"
            let advice = SecurityConfiguration.saslAdvice
            warn(key, "requires SASL, but no client can log in with it; \(advice)")
        }
        if let advice = configuration.security.superDigestProblem {
            warn("DigestAuthenticationProvider.superDigest", advice)
        }
    }

    /// Resolves a relative directory. Throws if both candidate directories exist, because choosing
    /// the wrong one could serve an empty tree instead of the real data.
    private func locate(
        _ key: String, _ path: String, _ exists: (String) -> Bool
    ) throws(ConfigurationError) -> String {
        if let beside = path.placed(beside: file), exists(path),
            let first = Files.canonical(path), let second = Files.canonical(beside), first != second
        {
            throw ConfigurationError(
                file: file, line: lines[key],
                reason: "\(key)=\(path.onOneLine) is ambiguous: both \(first) and \(second) exist; "
                    + "write the absolute path of the one with this server's data")
        }
        return path.located(beside: file, exists: exists)
    }

    private mutating func finishSessionTimeouts() throws(ConfigurationError) {
        let tick = Int32(clamping: configuration.core.tickTimeMilliseconds)
        if configuration.core.minimumSessionTimeoutMilliseconds == -1 {
            configuration.core.minimumSessionTimeoutMilliseconds =
                Int32(ServerConfiguration.minTicks) * tick
        }
        if configuration.core.maximumSessionTimeoutMilliseconds == -1 {
            configuration.core.maximumSessionTimeoutMilliseconds =
                Int32(ServerConfiguration.maxTicks) * tick
        }
        let minimum = configuration.core.minimumSessionTimeoutMilliseconds
        let maximum = configuration.core.maximumSessionTimeoutMilliseconds
        guard minimum <= maximum else {
            throw ConfigurationError(
                file: file,
                line: [lines["minSessionTimeout"], lines["maxSessionTimeout"]]
                    .compactMap { $0 }.max(),
                reason: "minSessionTimeout (\(minimum)) is above maxSessionTimeout "
                    + "(\(maximum)); unless set they are \(ServerConfiguration.minTicks) and "
                    + "\(ServerConfiguration.maxTicks) times tickTime; lower the one or raise "
                    + "the other")
        }
    }
}
