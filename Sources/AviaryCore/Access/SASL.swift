package import AviaryWire

/// The server side of one client's SASL exchange (RFC 4422).
package protocol SASLExchange: Sendable {
    /// Processes the client's next token.
    mutating func step(_ token: [UInt8]) -> SASLStep
    /// The user whose password the last token was checked against; nil if the user is unknown.
    var checkedUser: ByteString? { get }
}

extension SASLExchange {
    /// The attempt that the throttle must admit before the client learns of a step; nil if the step
    /// has checked nothing.
    package func attempt(endingIn step: SASLStep, from remote: RemoteAddress) -> LoginAttempt? {
        guard step == .refused || checkedUser != nil else { return nil }
        return LoginAttempt(scheme: SASLPolicy.scheme, user: checkedUser ?? "", from: remote)
    }
}

package enum SASLStep: Hashable, Sendable {
    /// A challenge that the client must answer.
    case challenge([UInt8])
    /// The client is authenticated; the token authenticates the server to the client.
    case authenticated(user: ByteString, token: [UInt8])
    case refused
}

/// The SASL mechanisms on offer, and the identities that they grant.
///
/// Source: ZooKeeperServer.processSasl and SASLAuthenticationProvider, 3.9.5.
package struct SASLPolicy: Sendable {
    /// Begins an exchange; nil where clients cannot authenticate by password.
    package var begin: (@Sendable () -> any SASLExchange)?
    /// Begins a Kerberos exchange; nil if clients cannot use Kerberos.
    package var beginKerberos: (@Sendable () -> any KerberosExchange)?
    /// `superUser`: these users bypass all checks.
    package var superUsers: [ByteString] = []
    /// Whether ACLs may name users of this scheme (`authProvider.N`).
    package var isInACLs = false
    /// `letAnySaslUserDoX`: an entry with this id matches every user.
    package var anyUser: ByteString?
    /// `allowSaslFailedClients`: a client that fails authentication stays connected.
    package var keepsRefused = false

    package init() {}

    static let scheme: ByteString = "sasl"

    /// The first byte of a GSS-API initial token (RFC 2743, section 3.1). DIGEST-MD5 begins with an
    /// empty token, so one port can serve both.
    private static let initialTokenTag: UInt8 = 0x60

    /// Begins a Kerberos exchange; nil if a client's first token is not for Kerberos.
    package func kerberos(for token: [UInt8]) -> (any KerberosExchange)? {
        token.first == Self.initialTokenTag || begin == nil ? beginKerberos?() : nil
    }

    package func identities(of user: ByteString) -> [Identity] {
        let identity = Identity(scheme: Self.scheme, id: user)
        return superUsers.contains(user) ? [identity, .superUser] : [identity]
    }

    /// As in Apache, every `sasl` entry matches the user of this name.
    static let matchesEveryEntry: ByteString = "super"

    /// Whether an id is a user name or a Kerberos principal: `user`, `service/host@REALM`.
    ///
    /// Source: org.apache.zookeeper.server.auth.KerberosName, 3.9.5.
    static func isValid(_ id: ByteString) -> Bool {
        let at = UInt8(ascii: "@")
        let parts = id.bytes.split(separator: at, omittingEmptySubsequences: false)
        if parts.count == 1 { return true }
        let slash = UInt8(ascii: "/")
        return parts.count == 2 && !parts[1].contains(slash)
            && parts[0].count(where: { $0 == slash }) <= 1
    }
}
