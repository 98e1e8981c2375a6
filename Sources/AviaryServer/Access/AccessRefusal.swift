import AviaryConfiguration
import AviaryCore
import AviaryWire

/// Why a caller may not do an action.
package struct AccessRefusal: Error {
    package enum Kind: Sendable {
        /// The caller lacks a login that all clients need, or its login was rejected.
        case unauthenticated
        case unauthorized
        case turnedOff
        /// The login was not examined, and the caller should try again.
        case busy
    }

    package let kind: Kind
    /// Includes the remedy.
    package let message: String
}

extension AccessRefusal {
    /// - Parameters:
    ///   - missing: the required schemes, if the caller has none of them.
    ///   - obstacle: why such a login would not suffice.
    init(_ row: Action.Row, to caller: Caller, missing: [ByteString], obstacle: String?) {
        let logins = caller.logins.map(\.redactedText).joined(separator: " and ")
        let seen = "sees \(logins.isEmpty ? "no login" : logins) from \(caller.remote.host)"
        let schemes = missing.map { "\($0)" }.joined(separator: " or ")
        if row.callers == .clients {
            let advice =
                "Clients of this server have to log in by \(schemes). To see nodes, do so too, or log in as an administrator."
            self.init(
                kind: .unauthenticated,
                message: "\(obstacle ?? caller.distrust ?? advice) The server \(seen).")
            return
        }
        let own = caller.logins.last?.redactedSetting ?? "IDENTITY"
        var text =
            "\(row.title) needs an administrator\(row.callers == .grantees ? " or a grant" : ""), and the server \(seen). "

        // A grant gives the least access, so it comes first.
        if row.callers == .grantees {
            text +=
                "A tenant gets one with aviary tenant add NAME --feed. Any other grant is "
                + "feed.NAME.identity=\(own) with feed.NAME.path, in aviary config set or in zoo.cfg. "
            if !missing.isEmpty { text += "One to ip or world also needs a login by \(schemes). " }
            text += "Only for access to everything, set administrators=\(own) instead."
            if let distrust = caller.distrust { text += " \(distrust)" }
        } else {
            text +=
                "Check the login, use that of superDigest or superUser, or set administrators=\(own) in zoo.cfg and send SIGHUP. "
                + "If that key is set already, append the identity after a semicolon."
        }

        if caller.logins.last?.scheme == "digest" {
            text += " HASH stands for the hash that this user has in ACLs."
        }
        if [.monitors, .unlessUnlisted].contains(row.callers),
            let word = (row.words + row.impliedBy).first(
                where: FourLetterWordWhitelist.known.contains)
        {
            text += " To let anyone ask this server, add \(word) to its 4lw.commands.whitelist."
        }
        if logins.isEmpty, let advice = caller.loginAdvice { text += " \(advice)" }
        self.init(kind: .unauthorized, message: text)
    }
}
