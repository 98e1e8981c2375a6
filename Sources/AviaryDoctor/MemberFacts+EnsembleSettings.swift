/// The lines of `conf` about the ensemble's settings node, as `EnsembleSettings.Report` writes them.
extension MemberSample {
    private static let key = "ensembleSettings"

    /// Whether the server is known to ignore the node. Apache's does, whether or not it shows its `conf`.
    package var ignoresEnsembleSettings: Bool {
        guard let settings else { return version?.isAviary == false }
        return settings[Self.key] == nil
    }

    /// The keys that the server has taken from the node.
    var nodeKeys: [String] { lines(of: "node").keys.sorted() }

    /// Why the server cannot use some lines of the node or its file.
    var skippedSettings: [String] { lines(of: "skipped").sorted(by: <).map(\.value) }

    /// The last change of the node that the server has applied; nil if that is unknown.
    fileprivate var settingsZxid: Int64? {
        settings?["\(Self.key).zxid"].flatMap { Int64($0.dropFirst("0x".count), radix: 16) }
    }

    /// Merges this server's file with the node as `newest` has it.
    fileprivate mutating func adoptNode(of newest: MemberSample) {
        let sources = [lines(of: "file"), newest.lines(of: "node")]
        let paths = sources.flatMap { ($0["acl.inherit"] ?? "").split(separator: /\s*,\s*/) }
        let enforces = sources.contains { $0["enforceQuota"]?.lowercased() == "true" }
        settings?["acl.inherit"] = paths.joined(separator: ",")
        settings?["enforceQuota"] = "\(enforces)"
    }

    private func lines(of section: String) -> [String: String] {
        let prefix = "\(Self.key).\(section)."
        var lines: [String: String] = [:]
        for (key, value) in settings ?? [:] where key.hasPrefix(prefix) {
            lines[String(key.dropFirst(prefix.count))] = value.replacing("\\\\", with: "\\")
        }
        return lines
    }
}

extension [MemberFacts] {
    /// The sample with the newest settings. A member without a leader may hold a change that was never committed.
    var newestSettings: MemberSample? {
        let known = map(\.now).filter { $0.settingsZxid != nil }
        let serving = known.filter { !$0.isLeaderless }
        return (serving.isEmpty ? known : serving).max {
            $0.settingsZxid ?? 0 < $1.settingsZxid ?? 0
        }
    }

    /// These members, as they will be once each has applied the newest settings.
    var caughtUp: [MemberFacts] { map { $0.caughtUp(with: self) } }
}

extension MemberFacts {
    /// This server with the `acl.inherit` and `enforceQuota` that it will have once it has the members' node.
    /// It cannot lead before that, so an older node is no difference.
    func caughtUp(with members: [MemberFacts]) -> MemberFacts {
        guard now.settingsZxid != nil, let newest = members.newestSettings else { return self }
        var facts = self
        facts.now.adoptNode(of: newest)
        return facts
    }

    /// Whether the members have settings in their node, which this server ignores.
    package func ignoresSettings(of members: [MemberFacts]) -> Bool {
        now.ignoresEnsembleSettings && members.newestSettings?.nodeKeys.isEmpty == false
    }
}
