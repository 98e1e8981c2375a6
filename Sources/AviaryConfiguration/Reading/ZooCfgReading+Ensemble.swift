import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryWire
import Zab

/// Reads the membership, and determines which member this server is.
extension ZooCfgReading {
    /// Decides whether the server is standalone, and where it listens for clients.
    mutating func finishEnsemble(readFile: TextFileReader) throws(ConfigurationError) {
        try checkIntervals()
        let (members, file) = try members(readFile: readFile)
        guard try isEnsemble(members, file) else {
            if configuration.peerType == .observer {
                warn("peerType", "has no effect on a standalone server")
            }
            if !members.members.isEmpty { configuration.listedEnsemble = members }
            if members.members.isEmpty, file != self.file, configuration.clientPort == -1,
                configuration.encryption.secureClientPort < 0
            {
                throw ConfigurationError(
                    file: file, line: nil,
                    reason: "lists no server; write a line as server.1=host:2888:3888;2181 for each"
                )
            }
            restoreLimits()
            if let own = members.members.first { try finishSecureAddress(of: own, in: members) }
            return try finishClientAddress(members.members.first?.clientAddress)
        }
        configuration.ensemble = members
        try checkLimits()
        configuration.core.server = try serverID(members, file, readFile: readFile)
        guard let own = members.member(configuration.core.server) else { return }
        try check(
            "clientPort", configuration.clientPort, configuration.clientPortAddress,
            against: own.clientAddress, of: own)
        try finishSecureAddress(of: own, in: members)
        try finishClientAddress(own.clientAddress)
        warnAbout(own, among: members)
    }

    // MARK: The list of members

    /// - Returns: the listed members, possibly none, and the file that lists them.
    private mutating func members(
        readFile: TextFileReader
    ) throws(ConfigurationError) -> (EnsembleConfiguration, file: String) {
        guard let path = configuration.dynamicConfigFile else {
            return (try read(memberEntries, file: file, version: .zero), file)
        }
        if let entry = memberEntries.first {
            throw refusal(
                entry,
                "belongs in \(path), which dynamicConfigFile names; move it, or remove dynamicConfigFile "
                    + "if this server is to join with other members")
        }
        configuration.proposedEnsemble = try proposedMembers(readFile: readFile)
        let text: String
        do throws(TextFileError) {
            text = try readFile(path)
        } catch {
            throw ConfigurationError(
                file: file, line: lines["dynamicConfigFile"],
                reason: "dynamicConfigFile=\(path.onOneLine) \(error.reason); write the members "
                    + "there, or as server.N lines here, without dynamicConfigFile")
        }
        let entries = try ZooCfg.entries(of: text, file: path)
        for entry in entries { try checkIsDynamic(entry, path) }
        let members = lastForEachMember(entries, in: path)
        let version = Self.version(inName: path)
        do throws(ConfigurationError) {
            return (try read(members, file: path, version: version), path)
        } catch {
            // Accept an invalid list that an ensemble has already committed, because rejecting it
            // would prevent every member from starting.
            let lines = members.map { "\($0.key)=\($0.value)"[...] }
            guard version.epoch > 0,
                let committed = try? EnsembleConfiguration(lines: lines, version: version)
            else { throw error }
            warn("dynamicConfigFile", "has members that need a reconfiguration: \(error)")
            return (committed, path)
        }
    }

    /// Keeps the last of several lines for one member, as in a file that a container's script
    /// appends to on every start.
    mutating func lastForEachMember(
        _ entries: [PropertiesText.Entry], in file: String
    ) -> [PropertiesText.Entry] {
        var last: [String: PropertiesText.Entry] = [:]
        for entry in entries {
            if let other = last.updateValue(entry, forKey: entry.key), other.value != entry.value {
                warnings.append(
                    ConfigurationWarning(
                        file: file, line: entry.line, key: entry.key.onOneLine,
                        message: "replaces the value given on line \(other.line)"))
            }
        }
        return entries.filter { last[$0.key] == $0 }
    }

    private mutating func read(
        _ entries: [PropertiesText.Entry], file: String, version: Zxid
    ) throws(ConfigurationError) -> EnsembleConfiguration {
        var reader = EnsembleReader(
            file: file, allowsSeveralAddresses: configuration.links.sendsAllAddresses,
            extendedTypes: configuration.core.extendedTypes)
        let ensemble = try reader.read(entries, version: version)
        warnings += reader.warnings
        return ensemble
    }

    private func checkIsDynamic(
        _ entry: PropertiesText.Entry, _ path: String
    ) throws(ConfigurationError) {
        if EnsembleReader.reads(entry.key) { return }
        let advice =
            entry.key == "version"
            ? "is in the name of a dynamic file, not in it; take the line out"
            : "does not belong in a dynamic file, which has lines of server, group and weight "
                + "only; move it to \(file)"
        throw ConfigurationError(file: path, entry, advice)
    }

    /// The hexadecimal suffix after the last dot of the file name, or zero.
    ///
    /// The version matters even without `reconfigEnabled`: a leader rejects members whose version
    /// is higher than its own. Source: QuorumPeerConfig.getVersionFromFilename, ZooKeeper 3.9.5.
    private static func version(inName path: String) -> Zxid {
        let name = path.split(separator: "/").last ?? ""
        guard let dot = name.lastIndex(of: ".") else { return .zero }
        let digits = name[name.index(after: dot)...]
        guard digits.first?.isHexDigit == true else { return .zero }
        return Int64(digits, radix: 16).map { Zxid($0) } ?? .zero
    }

    /// Reads the proposed membership from the `.dynamic.next` file. A server must honour a proposed
    /// reconfiguration even if it has not been committed.
    private func proposedMembers(
        readFile: TextFileReader
    ) throws(ConfigurationError) -> EnsembleConfiguration? {
        let path = "\(file).dynamic.next"
        let text: String
        do throws(TextFileError) {
            text = try readFile(path)
        } catch {
            if error.isMissing { return nil }
            throw ConfigurationError(file: path, line: nil, reason: error.reason)
        }
        guard configuration.core.reconfigEnabled else {
            throw ConfigurationError(
                file: path, line: nil,
                reason:
                    "holds a change of members that is not decided; write reconfigEnabled=true to "
                    + "finish it, or move the file away if every member agrees on the old list")
        }
        do throws(MemberLine.ParseError) {
            return try EnsembleConfiguration(received: ByteString(text))
        } catch {
            throw ConfigurationError(
                file: path, line: nil,
                reason: "\(error.reason); move the file away if every member agrees on the old list"
            )
        }
    }

    // MARK: Standalone or not

    /// Source: QuorumPeerConfig.parseDynamicConfig and isDistributed, ZooKeeper 3.9.5.
    private func isEnsemble(
        _ members: EnsembleConfiguration, _ file: String
    ) throws(ConfigurationError) -> Bool {
        let voters = members.voters.count
        if configuration.standaloneEnabled && voters <= 1 {
            guard members.members.count == voters else {
                let count = voters == 0 ? "no voter" : "one voter"
                throw ConfigurationError(
                    file: file, line: nil,
                    reason: "observers are listed with \(count), which alone is a standalone "
                        + "server; take them out, list three voters, or write "
                        + "standaloneEnabled=false")
            }
            return false
        }
        guard voters > 0 else {
            throw ConfigurationError(
                file: self.file, line: lines["standaloneEnabled"],
                reason: "standaloneEnabled=false asks for an ensemble, and no voter is listed; "
                    + "write a line as server.1=host:2888:3888 for each, or take this one out")
        }
        return true
    }

    private func checkLimits() throws(ConfigurationError) {
        for (key, value, example) in [
            ("initLimit", configuration.quorum.initLimit, 10),
            ("syncLimit", configuration.quorum.syncLimit, 5),
        ] where value == 0 {
            throw ConfigurationError(
                file: file, line: lines[key],
                reason: "\(key) is not set, which an ensemble needs; "
                    + "write a line as \(key)=\(example)")
        }
    }

    /// Applies the default limits that a standalone server uses when they are not set.
    private mutating func restoreLimits() {
        let defaults = ServerConfiguration.default.quorum
        if configuration.quorum.initLimit == 0 {
            configuration.quorum.initLimit = defaults.initLimit
        }
        if configuration.quorum.syncLimit == 0 {
            configuration.quorum.syncLimit = defaults.syncLimit
        }
    }

    private func checkIntervals() throws(ConfigurationError) {
        let minimum = configuration.quorum.minimumNotificationInterval
        let maximum = configuration.quorum.maximumNotificationInterval
        guard minimum <= maximum else {
            let keys = ["fastleader.minNotificationInterval", "fastleader.maxNotificationInterval"]
            throw ConfigurationError(
                file: file, line: keys.compactMap { lines[$0] }.max(),
                reason: "\(keys[0]) (\(minimum)) is above \(keys[1]) (\(maximum)); "
                    + "lower the one or raise the other")
        }
    }

    // MARK: This server

    private func serverID(
        _ members: EnsembleConfiguration, _ membersFile: String, readFile: TextFileReader
    ) throws(ConfigurationError) -> ServerID {
        let path = "\(configuration.dataDir)/\(StateFile.myid.name)"
        let known = members.members.map(\.id.description).joined(separator: ", ")
        let text: String
        do throws(TextFileError) {
            text = try readFile(path)
        } catch {
            throw ConfigurationError(
                file: path, line: nil,
                reason:
                    "\(error.reason); check that dataDir is right and its disk is mounted. If so, "
                    + "write the number of this server's own line in \(membersFile) (one of \(known)) "
                    + "with: echo NUMBER > \(path)")
        }
        let line = String(text.prefix { !$0.isNewline }).trimmed
        guard let number = Int64(line) else {
            throw ConfigurationError(
                file: path, line: 1,
                reason: "\"\(line.prefix(40).onOneLine)\" is not the number of a server; write "
                    + "that of this server's line in \(membersFile), one of \(known)")
        }
        guard members.member(ServerID(number)) != nil else {
            if members.version.counter > 0 {
                throw ConfigurationError(
                    file: path, line: 1,
                    reason:
                        "\(number) is not in the list of members in \(membersFile); if it was removed, keep "
                        + "myid, list the current members and this server in \(file) instead of "
                        + "dynamicConfigFile, start it, and run `aviary ensemble add`")
            }
            throw ConfigurationError(
                file: path, line: 1,
                reason: "\(number) is not in the list of members in \(membersFile), which are "
                    + "\(known); write one of these, or add a line "
                    + "server.\(number)=host:2888:3888")
        }
        return ServerID(number)
    }

    private mutating func warnAbout(
        _ own: EnsembleConfiguration.Member, among members: EnsembleConfiguration
    ) {
        let role: PeerType = own.isObserver ? .observer : .participant
        if let peerType = configuration.peerType, peerType != role {
            warn(
                "peerType",
                "is \(peerType), but server.\(own.id) is listed as \(role), which takes precedence")
        }
        for id in configuration.quorum.priorities.servers where !members.voters.contains(id) {
            warn("leaderPriority", "names server \(id), which is not a voter")
        }
        guard members.groups.isEmpty else { return }
        let voters = members.voters.count
        let line = lines["dynamicConfigFile"] ?? memberEntries.first?.line ?? 1
        if voters == 2 {
            warn(
                "server",
                "is written for two voters, and both are needed: list three, so that one may fail",
                line: line)
        } else if voters.isMultiple(of: 2) {
            warn(
                "server",
                "lists \(voters) voters, which tolerate no more failures than \(voters - 1); "
                    + "use \(voters - 1) or \(voters + 1)", line: line)
        }
    }

    // MARK: Client addresses

    /// Checks that `zoo.cfg` and the member's own line agree.
    ///
    /// Source: QuorumPeerConfig.setupClientPort, ZooKeeper 3.9.5. Deviation: names are not
    /// resolved, so differing names cause only a warning.
    private mutating func check(
        _ key: String, _ port: Int, _ address: String?,
        against listed: EnsembleConfiguration.ClientAddress?, of own: EnsembleConfiguration.Member
    ) throws(ConfigurationError) {
        guard let listed, port != -1 else { return }
        guard port == listed.port else {
            throw contradiction(key, "\(port)", "\(listed.port)", own)
        }
        guard let address else { return }
        let host = HostText.canonical(address.withoutBrackets)
        if HostText.isWildcard(canonical: host) || host == listed.host { return }
        guard !HostText.isAddress(host) || !HostText.isAddress(listed.host) else {
            throw contradiction("\(key)Address", address, listed.host, own)
        }
        warn(
            "\(key)Address",
            "is \(address.onOneLine), and the line server.\(own.id) has \(listed.host); "
                + "the former takes precedence")
    }

    private mutating func finishSecureAddress(
        of own: EnsembleConfiguration.Member, in members: EnsembleConfiguration
    ) throws(ConfigurationError) {
        guard let listed = own.secureClientAddress else { return }
        let keys = configuration.encryption
        try check(
            "secureClientPort", keys.secureClientPort, keys.secureClientPortAddress,
            against: listed, of: own)
        // A committed member line can only be corrected by a reconfiguration, so warn about the
        // missing key store instead of refusing to start.
        if members.version.counter > 0, keys.clients.keyStore.location == nil {
            return warn(
                "ssl.keyStore.location",
                "is not set, so the secure client port in the line server.\(own.id) stays closed")
        }
        configuration.encryption.secureClientPort = listed.port
        configuration.encryption.secureClientPortAddress = Self.narrower(
            keys.secureClientPortAddress, listed)
    }

    private func contradiction(
        _ key: String, _ given: String, _ listed: String, _ own: EnsembleConfiguration.Member
    ) -> ConfigurationError {
        ConfigurationError(
            file: file, line: lines[key],
            reason: "\(key)=\(given.onOneLine) contradicts \(listed) in the line "
                + "server.\(own.id)=\(own.text); write one of the two, or the same in both")
    }

    private mutating func finishClientAddress(
        _ listed: EnsembleConfiguration.ClientAddress?
    ) throws(ConfigurationError) {
        if configuration.clientPort == -1
            && (listed != nil || configuration.encryption.secureClientPort < 0)
        {
            guard let listed else { throw missing("clientPort", example: "2181") }
            configuration.clientPort = listed.port
        }
        configuration.clientPortAddress = Self.narrower(configuration.clientPortAddress, listed)
    }

    /// The configured address, unless that is a wildcard and the address in the member list is not.
    private static func narrower(
        _ configured: String?, _ listed: EnsembleConfiguration.ClientAddress?
    ) -> String? {
        let own = configured?.withoutBrackets
        let isOpen = own.map { HostText.isWildcard(canonical: HostText.canonical($0)) } ?? true
        guard let listed, isOpen, !HostText.isWildcard(canonical: listed.host) else { return own }
        return listed.host.withoutBrackets
    }
}
