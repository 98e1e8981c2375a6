import AviaryCore
import AviaryWire

/// The keys that keep applications apart: `acl.inherit` and `sessionSecret.*`.
extension ZooCfgReading {
    mutating func finishInheritance() throws(ConfigurationError) {
        if let entry = configuration.origins["acl.inherit"] { try takeInheritance(entry) }
    }

    mutating func takeInheritance(_ entry: PropertiesText.Entry) throws(ConfigurationError) {
        // A mistyped path would leave its subtree open, so anything doubtful is refused.
        let names = entry.value.split(separator: ",").map { String($0).trimmed }
        let isDoubtful = { (name: String) in
            !Path(name).isValid || name.contains(/\*|\s#|[\s;:]\//)
        }
        if names.isEmpty || names.contains(where: isDoubtful) {
            throw refusal(
                entry,
                "is not a list of paths; write them with commas, and without a * or a final slash, as in "
                    + "acl.inherit=/app,/jobs")
        }

        configuration.core.aclInheritance = ACLInheritance(names.map { Path($0) })
        if configuration.core.skipACL { advise(entry, "protects nothing with skipACL=yes") }
    }

    /// The step has no default: `require` would expire a running ensemble's sessions, and any other
    /// would leave a new one unprotected.
    func checkSessionSecretKeys() throws(ConfigurationError) {
        let keys = configuration.security.sessionSecret
        let setEntry = SessionSecretKeys.names.compactMap { configuration.origins[$0] }.first
        guard let setEntry else { return }

        if keys.file == nil {
            throw refusal(setEntry, "needs \(SessionSecretKeys.fileKey)")
        }
        if keys.step == nil {
            throw refusal(
                setEntry,
                "needs \(SessionSecretKeys.stepKey); write accept to begin on a running ensemble, or "
                    + "require for a new one")
        }
    }
}
