package import AviaryCore

/// Aviary's words that take a login. A request is the word, and optionally a space, a JSON object and a
/// newline. The object has the word's arguments, and the fields of `WordLogin`.
package enum OwnWord: String, CaseIterable, Sendable {
    case load, feed, shed
    case snapshot = "snap"
    case reload = "rlod"
    case rootACL = "racl"
    case members = "mbrs"
    /// Followed directly by one of `diagnosticWords`, as in `diagmntr`.
    case diagnosis = "diag"

    /// None of these words changes any state.
    package static let diagnosticWords = ["mntr", "conf", "cons", "dirs", "hash"]
    /// Those of them that describe only the server itself, and are answered without a quorum too.
    package static let localWords = ["mntr", "conf"]
}

/// The part of a login that is sent with a word.
package struct WordLogin: Codable, Sendable {
    /// As in `digest:super:secret`.
    package var auth: String?
    /// Set by the commands of 1.0 and 1.1 when they reconnect after a broken SASL login. The server asks
    /// them to try again, since a refusal would end a continuous backup during a rolling upgrade.
    package var saslOmitted: Bool?

    package init(auth: String? = nil) { self.auth = auth }
}

/// The arguments of `racl`.
package struct ACLQuery: Codable, Sendable {
    /// Whether the server also searches its tree for `WordReply.openNodes`.
    package var openNodes: Bool?

    package init(openNodes: Bool) { self.openNodes = openNodes }
}

/// The answer to `shed`, `rlod` and `racl`, as one line of JSON.
package struct WordReply: Codable, Sendable {
    /// Why nothing was done.
    package var error: String?
    /// Whether the error is about the caller's login.
    package var isDenied: Bool?
    package var connectionsShed: Int?
    /// Whether a reload has applied a new value. Servers before 2.1 do not say.
    package var isChanged: Bool?
    /// The changed keys that a reload cannot apply.
    package var restartKeys: [String]?
    package var warnings: [String]?
    /// The permissions and scheme of each entry, which is all that the doctor needs.
    package var rootACL: [Entry]?
    package var openNodes: OpenNodes?

    package struct Entry: Codable, Sendable {
        package let permissions: Int32
        package let scheme: String

        package init(permissions: Int32, scheme: String) {
            self.permissions = permissions
            self.scheme = scheme
        }
    }

    package init(error: String? = nil) { self.error = error }
}
