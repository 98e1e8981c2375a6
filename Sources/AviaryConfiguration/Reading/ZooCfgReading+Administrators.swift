import AviaryCore
import AviaryWire

/// The keys `administrators` and `blockedIdentities`. Their messages number the entries, since an entry may hold a password.
extension ZooCfgReading {
    mutating func takeAdministrators(_ entry: PropertiesText.Entry) throws(ConfigurationError) {
        configuration.privileges.administrators = try identities(in: entry, verb: "admit")
    }

    /// Call after the administrators and the superusers have been read.
    mutating func takeBlockedIdentities(_ entry: PropertiesText.Entry) throws(ConfigurationError) {
        let blocked = try identities(in: entry, verb: "block")
        if let index = blocked.firstIndex(where: configuration.isAdministrator) {
            throw refusal(
                entry, "is invalid: entry \(index + 1) is an administrator, who cannot be blocked")
        }
        configuration.privileges.blocked = Set(blocked)
    }

    /// - Parameter verb: what the key does to a user, for a warning.
    private mutating func identities(in entry: PropertiesText.Entry, verb: String)
        throws(ConfigurationError) -> [Identity]
    {
        var identities: [Identity] = []
        for (number, text) in zip(1..., Self.items(of: entry.value)) {
            let scheme = text.prefix { $0 != ":" }
            let identity = Identity(
                scheme: ByteString(scheme), id: ByteString(text.dropFirst(scheme.count + 1)))
            if let problem = problem(ofListed: identity) {
                throw refusal(entry, "is invalid: entry \(number) \(problem)")
            }
            if let doubt = doubt(about: identity) {
                advise(entry, "may not \(verb) the intended user: entry \(number) \(doubt)")
            }
            identities.append(identity)
        }
        return identities
    }

    /// Splits at semicolons, except those that a certificate's name has escaped.
    static func items(of list: String) -> [String] {
        var items = [""]
        var isEscaped = false
        for character in list {
            if character == ";", !isEscaped {
                items.append("")
            } else {
                items[items.count - 1].append(character)
            }
            isEscaped = character == "\\" && !isEscaped
        }
        return items.map(\.trimmed).filter { !$0.isEmpty }
    }

    /// Why a well-formed entry is probably a mistake; nil if nothing suggests that.
    private func doubt(about identity: Identity) -> String? {
        if let doubt = identity.doubt { return doubt }
        if identity.scheme == "digest", !configuration.security.digestEnabled {
            return "cannot log in, since DigestAuthenticationProvider.enabled is false"
        }
        return nil
    }

    private func problem(ofListed identity: Identity) -> String? {
        let id = "\(identity.id)"
        let others = id.split { $0 == "," || $0.isWhitespace }.dropFirst()
        if others.contains(where: { ["digest:", "sasl:", "x509:"].contains(where: $0.hasPrefix) }) {
            return "has several identities; separate them with semicolons"
        }
        if id.contains(" #") { return "has a comment, which needs a line of its own" }
        let isPattern =
            identity.scheme == "sasl"
            && (id.contains { "*,:".contains($0) }
                || id == configuration.security.letAnySaslUserDoX)
        guard identity.isAuthenticated, identity.isWellFormed, !id.isEmpty, id == id.trimmed,
            !isPattern
        else {
            return
                "is not one exact identity; write digest:ops:HASH, sasl:ops or x509:CN=ops,O=orders"
                + (identity.scheme == "x509"
                    ? #"; a comma inside a value needs two backslashes, as in O=Shop\\, Inc."# : "")
        }
        if identity.scheme == "x509", let usual = X509Policy.usualForm(of: identity.id) {
            return "matches no certificate; write x509:\(usual)"
        }
        return identity.scheme == "digest" ? configuration.security.problem(ofDigest: id) : nil
    }
}
