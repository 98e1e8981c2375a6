package import AviaryWire
import NIOCore

/// The server side of one client's SASL exchange (RFC 4422).
package protocol SASLExchange: Sendable {
    /// Processes the client's next token.
    mutating func step(_ token: [UInt8]) -> SASLStep
    /// The user whose password the last token was checked against; nil if the user is unknown.
    var checkedUser: ByteString? { get }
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

    package func identities(of user: ByteString) -> [Identity] {
        let identity = Identity(scheme: Self.scheme, id: user)
        return superUsers.contains(user) ? [identity, .superUser] : [identity]
    }

    /// Whether an ACL entry's id matches one of a connection's identities.
    func matches(_ wanted: ByteString, _ identities: [Identity]) -> Bool {
        identities.contains { identity in
            identity.scheme == Self.scheme
                && (identity.id == wanted || identity.id == "super"
                    || (anyUser != nil && wanted == anyUser))
        }
    }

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

extension ServerCore {
    /// Handles a SASL request, which is answered immediately, ahead of pending requests.
    mutating func sasl(
        _ header: RequestHeader, _ source: consuming JuteReader, on slot: UInt32,
        reply: inout ByteBuffer
    ) throws(WireError) {
        var reader = source
        let token = try reader.readBuffer()
        if authentication.sasl.beginKerberos != nil {
            guard let token else { throw .unexpectedNull }
            if deferToKerberos(token, xid: header.xid, on: slot) { return }
        }
        var answer: [UInt8]?
        if let begin = authentication.sasl.begin {
            // Apache closes the connection here without a reply.
            guard let token else { throw .unexpectedNull }
            var exchange = connections[slot].sasl ?? begin()
            let step = exchange.step(token)
            if step == .refused || exchange.checkedUser != nil {
                let attempt = LoginAttempt(
                    scheme: SASLPolicy.scheme, user: exchange.checkedUser ?? "",
                    from: connections[slot].remote)
                guard admit(attempt, isCorrect: step != .refused) else {
                    return close(slot, .authenticationFailed(scheme: attempt.scheme))
                }
            }
            connections[slot].sasl = exchange
            switch step {
            case .challenge(let challenge): answer = challenge
            case .authenticated(let user, let proof):
                answer = proof
                add(authentication.sasl.identities(of: user), to: slot)
            case .refused: return refuseSASL(header.xid, on: slot, reply: &reply)
            }
        }
        answerSASL(header.xid, answer, reply: &reply)
    }

    func answerSASL(_ xid: Int32, _ token: [UInt8]?, reply: inout ByteBuffer) {
        reply.writeReply(
            ReplyHeader(xid: xid, zxid: .zero), byteCount: JuteFields.byteCount(of: token)
        ) { $0.write(token) }
    }

    mutating func refuseSASL(_ xid: Int32, on slot: UInt32, reply: inout ByteBuffer) {
        if authentication.sasl.keepsRefused && !requiresSASL {
            return answerSASL(xid, nil, reply: &reply)
        }
        let error =
            requiresSASL ? ZooKeeperError.sessionClosedRequireAuth : ZooKeeperError.authFailed
        let noToken: [UInt8]? = nil
        reply.writeReply(
            ReplyHeader(xid: xid, zxid: .zero, error: error.rawValue),
            byteCount: JuteFields.byteCount(of: noToken)
        ) { $0.write(noToken) }
        close(slot, .authenticationFailed(scheme: SASLPolicy.scheme))
    }

    /// Adds identities, which last as long as the connection.
    ///
    /// - Returns: false if the limit on the number or size of identities would be exceeded.
    @discardableResult
    mutating func add(_ identities: [Identity], to slot: UInt32) -> Bool {
        for identity in identities where !connections[slot].identities.contains(identity) {
            let own = connections[slot].identities
            let bytes = own.reduce(identity.id.bytes.count) { $0 + $1.id.bytes.count }
            guard own.count < settings.maximumIdentities, bytes <= settings.maximumIdentityBytes
            else { return false }
            connections[slot].identities.append(identity)
        }
        return true
    }

    // MARK: Enforced authentication

    private var requiresSASL: Bool { settings.requiredSchemes.contains(SASLPolicy.scheme) }

    /// Whether a connection must still authenticate before it may send requests
    /// (`enforce.auth.enabled`, `sessionRequireClientSASLAuth`).
    ///
    /// Source: AuthenticationHelper.enforceAuthentication, ZooKeeper 3.9.5.
    func lacksAuthentication(_ slot: UInt32) -> Bool {
        if settings.requiredSchemes.isEmpty || connections[slot].isVisitor { return false }
        return !hasRequiredScheme(connections[slot].identities)
    }

    private func hasRequiredScheme(_ identities: [Identity]) -> Bool {
        identities.contains { settings.requiredSchemes.contains($0.scheme) }
    }

    /// The required schemes, if an HTTP caller has authenticated with none of them. Empty if these
    /// identities may access nodes.
    ///
    /// The superuser is accepted under any scheme, because the admin server may have no other way
    /// to authenticate an operator.
    package func missingSchemes(of identities: [Identity]) -> [ByteString] {
        let isEnough = identities.contains(.superUser) || hasRequiredScheme(identities)
        return isEnough ? [] : settings.requiredSchemes
    }
}
