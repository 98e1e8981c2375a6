package import AviaryWire
package import Zab

/// The ensemble's committed and proposed configurations, in the file `membership` beside the
/// snapshots. Deployments often overwrite `zoo.cfg` or mount it read-only, so the membership must
/// be stored with the data.
///
/// The file has four paragraphs: a checksum of the rest, `addresses`, `committed` and `proposed`.
/// The `voterLists` stand among the addresses, where earlier releases preserve them.
package struct StoredMembership: Hashable, Sendable {
    /// Every address at which a member has ever been listed. If `zoo.cfg` lists none of these
    /// addresses, the data was copied to an ensemble on other hosts.
    package private(set) var addresses: Set<String> = []
    /// Every list of voters that this member has used, as a line of addresses. Empty if that is
    /// not known, as for the data of Apache or of an earlier release.
    private var voterLists: Set<String> = []
    package private(set) var committed: EnsembleConfiguration
    package private(set) var proposed: EnsembleConfiguration?

    package static let name = StateFile.membership.name
    fileprivate static let voterListPrefix = "voters "
    private static let separator = "\n--\n"
    private static let maximumByteCount = 4 * EnsembleConfiguration.maximumTextBytes

    package init(committed: EnsembleConfiguration, proposed: EnsembleConfiguration? = nil) {
        self.committed = committed
        voterLists = [committed.voterList]
        update(committed: committed, proposed: proposed)
    }

    package mutating func update(committed: EnsembleConfiguration, proposed: EnsembleConfiguration?)
    {
        self.committed = committed
        self.proposed = proposed
        addresses.formUnion(committed.electionAddresses)
        if !voterLists.isEmpty { voterLists.insert(committed.voterList) }
    }

    package var latest: EnsembleConfiguration { proposed ?? committed }

    /// Loads the stored membership; nil if the file is missing or damaged.
    package static func load<Files: FileSystem & ~Copyable>(
        from files: borrowing Files, named name: String = name
    ) throws(StorageError) -> StoredMembership? {
        guard let text = try files.text(of: name, limit: maximumByteCount) else { return nil }
        let parts = text.split(separator: separator, omittingEmptySubsequences: false)
        guard parts.count == 4,
            parts[0] == LineageFile.checksum(of: parts[1...].joined(separator: separator)),
            let committed = try? EnsembleConfiguration(received: ByteString(String(parts[2])))
        else { return nil }
        var stored = StoredMembership(
            committed: committed,
            proposed: try? EnsembleConfiguration(received: ByteString(String(parts[3]))))
        let lines = Set(parts[1].split(separator: "\n").map(String.init))
        stored.voterLists = lines.filter { $0.hasPrefix(voterListPrefix) }
        stored.addresses.formUnion(lines.subtracting(stored.voterLists))
        return stored
    }

    package func save<Files: FileSystem & ~Copyable>(
        to files: inout Files, named name: String = name
    ) throws(StorageError) {
        let text = [
            (addresses.sorted() + voterLists.sorted()).joined(separator: "\n"),
            committed.text.description,
            proposed?.text.description ?? "",
        ].joined(separator: Self.separator)
        try files.replace(name, with: LineageFile.checksum(of: text) + Self.separator + text)
    }
}

// MARK: - Startup

extension StoredMembership {
    /// The members to start with: those in the configuration files, unless the data records a later
    /// reconfiguration.
    ///
    /// - Parameters:
    ///   - listed: the members in the configuration files.
    ///   - logged: the members in `/zookeeper/config`, used if the `membership` file is damaged or
    ///     was never written.
    ///   - committed: the last zxid known to be committed.
    package static func resolve(
        listed: StoredMembership, stored: StoredMembership?, logged: EnsembleConfiguration?,
        committed: Zxid, discarding discarded: String?, notes: inout [StartupNote]
    ) -> StoredMembership {
        var found = stored ?? listed
        if let logged, logged.version.counter > 0, logged.version > found.latest.version {
            let before = found.committed
            found = stored ?? StoredMembership(committed: logged)
            let isCommitted = logged.version <= committed
            found.update(
                committed: isCommitted ? logged : before, proposed: isCommitted ? nil : logged)
            if stored == nil {
                (found.addresses, found.voterLists) = (logged.electionAddresses, [])
            }
        } else if let logged, logged.version.counter > 0, logged.version > found.committed.version,
            stored != nil
        {
            // A list is stored before its snapshot, so a crash can leave it in place of the log's own.
            found.update(committed: found.committed, proposed: logged)
        }
        let version = found.latest.version
        // A configuration's version is a zxid. If its counter is 0, no reconfig transaction
        // produced the configuration, which only repeats the members that an operator listed.
        let isLater =
            version.counter > 0
            && (found.committed.version, version) > (
                listed.committed.version, listed.latest.version
            )
        let isCopy =
            !listed.addresses.isEmpty && !found.addresses.isEmpty
            && listed.addresses.isDisjoint(with: found.addresses)
        let isDiscarded = isLater && found.isDiscarded(by: discarded)
        if let discarded {
            notes.warning(
                isDiscarded
                    ? "discarded the stored members; using those in zoo.cfg. Remove discardMembership now"
                    : "discardMembership=\(discarded) names no stored version, and has no effect")
        }
        guard isLater, !isDiscarded else {
            if !isCopy, !isDiscarded, listed.committed.voters.count == 1,
                found.committed.voters.count > 1
            {
                notes.warning(
                    "zoo.cfg makes this the only voter, but its data is from an ensemble of \(found.committed.voters.count); if the others still run, there are two leaders"
                )
            }
            found.voterLists.formUnion(listed.voterLists)
            found.update(committed: listed.committed, proposed: listed.proposed)
            return found
        }
        if isCopy {
            notes.notice(
                "the data is from an ensemble at other addresses; using the members in zoo.cfg")
            return listed
        }
        notes.notice(
            "zoo.cfg predates membership version \(version.hexadecimal); using the members stored with the data: "
                + found.latest.members.map(\.id.description).joined(separator: ", "))
        return found
    }

    /// Refuses a `zoo.cfg` that describes another ensemble: it makes this server a voter, names no
    /// current voter, and is not a list that this member has used. Overriding such a file would
    /// send the writes of the new ensemble's clients to the old ensemble.
    func checkSameEnsemble(as listed: EnsembleConfiguration, of server: ServerID)
        throws(StorageError)
    {
        let voters = latest.members.filter { !$0.isObserver }
        let namesVoter = voters.contains { voter in listed.members.contains(where: voter.mayBeSame)
        }
        // Without a record of earlier lists, go by the ids: servers that join later get higher ones.
        let looksOlder = listed.voters.allSatisfy { id in voters.contains { $0.id > id } }
        let isOutdated = voterLists.isEmpty ? looksOlder : voterLists.contains(listed.voterList)
        guard listed.voters.contains(server), !namesVoter, !isOutdated else { return }
        let ids = { (list: EnsembleConfiguration) in
            list.voters.map(\.description).joined(separator: ", ")
        }
        throw StorageError(
            .misplaced,
            "zoo.cfg describes an ensemble with the voters \(ids(listed)), but the data belongs to one with the "
                + "voters \(ids(latest)). To stay with that ensemble, list its members in zoo.cfg. To split "
                + "off a new one, remove this server from the old one, and start it once with "
                + "discardMembership=\(latest.version.hexadecimal); see \"Split an ensemble\" in ensemble.md",
            file: Self.name)
    }

    package func isDiscarded(by setting: String?) -> Bool {
        setting?.lowercased().trimmingPrefix("0x") == latest.version.hexadecimal[...]
    }

    package func sharesAddress(with ensemble: EnsembleConfiguration) -> Bool {
        !ensemble.electionAddresses.isDisjoint(with: addresses)
    }
}

extension EnsembleConfiguration {
    fileprivate var electionAddresses: Set<String> { Set(members.flatMap(\.electionAddresses)) }

    fileprivate var voterList: String {
        StoredMembership.voterListPrefix
            + members.filter { !$0.isObserver }.flatMap(\.electionAddresses).sorted().joined(
                separator: " ")
    }
}

extension EnsembleConfiguration.Member {
    fileprivate var electionAddresses: [String] {
        addresses.filter { !HostText.isWildcard(canonical: $0.host) }.map {
            $0.electionText.lowercased()
        }
    }

    /// Compares two members by address, or by id if one has only a wildcard address.
    fileprivate func mayBeSame(as other: Self) -> Bool {
        let (own, theirs) = (electionAddresses, other.electionAddresses)
        return own.isEmpty || theirs.isEmpty ? id == other.id : own.contains(where: theirs.contains)
    }
}
