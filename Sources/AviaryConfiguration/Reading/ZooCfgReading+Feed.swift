import AviaryCore
import AviaryWire

/// The keys `feed.NAME.identity` and `feed.NAME.path`.
extension ZooCfgReading {
    mutating func takeFeedGrants(_ entries: [PropertiesText.Entry]) throws(ConfigurationError) {
        var fields: [Substring: [Substring: PropertiesText.Entry]] = [:]
        for entry in entries {
            let parts = entry.key.split(separator: ".", omittingEmptySubsequences: false)
            guard parts.count == 3, !parts[1].isEmpty, ["identity", "path"].contains(parts[2])
            else {
                throw refusal(entry, "is neither feed.NAME.identity nor feed.NAME.path")
            }
            if entry.value.contains(" #") {
                advise(entry, "includes the # and what follows; a comment needs a line of its own")
            }
            fields[parts[1], default: [:]][parts[2]] = entry
        }
        for (name, own) in fields.sorted(by: { $0.key < $1.key }) {
            guard let who = own["identity"], let top = own["path"] else {
                throw ConfigurationError(
                    file: file, line: own.values.first?.line,
                    reason: "a grant needs both feed.\(name).identity and feed.\(name).path")
            }
            guard Path(top.value).isValid else {
                throw refusal(top, "is not a path; write one as in \(top.key)=/orders")
            }
            let identity = try identity(in: who)
            if identity.scheme == "digest",
                let problem = configuration.security.problem(ofDigest: "\(identity.id)")
            {
                advise(who, problem)
            }
            configuration.privileges.grants.append(
                FeedGrant(name: String(name), identity, Path(top.value)))
        }
    }
}
