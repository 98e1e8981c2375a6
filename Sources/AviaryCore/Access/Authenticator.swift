import AviaryWire
import NIOCore

/// Checks the credentials that clients send, and gives their connections identities.
struct Authenticator: Sendable {
    let authentication: Authentication
    /// See `ServerSettings.requiredSchemes`.
    let requiredSchemes: [ByteString]
    private(set) var privileges = Privileges()
    private var loginThrottle = LoginThrottle()
    /// The `digest` identities of the superuser, the administrators and the grantees.
    private(set) var configuredDigests: [Identity] = []

    init(_ authentication: Authentication, _ settings: ServerSettings) {
        self.authentication = authentication
        requiredSchemes = settings.requiredSchemes
        adopt(Privileges())
    }

    mutating func adopt(_ privileges: Privileges) {
        self.privileges = privileges
        let superuser = authentication.digest?.superDigest.map {
            [Identity(scheme: "digest", id: $0)]
        }
        configuredDigests =
            (superuser ?? []) + privileges.identities.filter { $0.scheme == "digest" }
    }

    /// Handles an auth packet.
    mutating func authenticate(
        _ header: RequestHeader, _ reader: consuming JuteReader, on slot: UInt32,
        reply: inout ByteBuffer, _ known: KnownDigests, _ connections: inout ConnectionTable,
        _ context: inout StepContext
    ) throws(WireError) {
        var reader = reader
        let packet = try AuthPacket(from: &reader)
        let identities = packet.scheme.flatMap { scheme in
            authentication.identities(
                scheme: scheme, auth: packet.auth, remote: connections[slot].remote,
                own: connections[slot].identities)
        }
        if packet.scheme == "ensemble", authentication.ensembleNames != nil {
            context.statistics.ensembleNames.count(packet.auth, isRight: identities != nil)
        }
        let (scheme, remote) = (packet.scheme ?? "", connections[slot].remote)
        // If the login is throttled, close without a reply: clients do not retry after an
        // authentication error.
        guard admitAuthPacket(identities, scheme: scheme, from: remote, known, &context) else {
            return connections.close(slot, .authenticationFailed(scheme: scheme), &context)
        }
        var answer = ReplyHeader(xid: header.xid, zxid: .zero)
        if identities.map({ connections[slot].add($0, context.settings) }) != true {
            answer.error = ZooKeeperError.authFailed.rawValue
            if identities != nil {
                countFailure(LoginAttempt(scheme: scheme, from: remote), &context)
            }
            connections.close(slot, .authenticationFailed(scheme: scheme), &context)
            // With no reply the client tries the next server, which may be in the right ensemble.
            if packet.scheme == "ensemble", authentication.ensembleNames != nil { return }
        } else if closeIfBlocked(slot, &connections, &context) {
            answer.error = ZooKeeperError.authFailed.rawValue
        }
        reply.writeReply(answer)
    }

    /// Call after a login. The reply must then be an authentication error, which clients take as final:
    /// one that reconnected would renew its session each time, before it logs in.
    ///
    /// - Returns: whether the connection has a blocked identity.
    func closeIfBlocked(
        _ slot: UInt32, _ connections: inout ConnectionTable, _ context: inout StepContext
    ) -> Bool {
        guard let identity = privileges.blocked(among: connections[slot].identities) else {
            return false
        }
        connections.close(slot, .blocked(identity), &context)
        return true
    }

    mutating func admit(_ attempt: LoginAttempt, isCorrect: Bool, _ context: inout StepContext)
        -> Bool
    {
        let isAdmitted = loginThrottle.admit(
            attempt, isCorrect: isCorrect, at: context.now.monotonicMilliseconds)
        if !isCorrect || !isAdmitted { countFailure(attempt, isThrottled: !isAdmitted, &context) }
        return isAdmitted
    }

    mutating func admitAuthPacket(
        _ identities: [Identity]?, scheme: ByteString, from remote: RemoteAddress,
        _ known: KnownDigests, _ context: inout StepContext
    ) -> Bool {
        guard let identities else {
            let name = ByteString(repairing: Array(scheme.bytes.prefix(32)))
            countFailure(LoginAttempt(scheme: name, from: remote), &context)
            return true
        }
        guard let identity = identities.last, let user = identity.digestUser,
            let isCorrect = known.isCorrect(identity)
        else { return true }
        return admit(
            LoginAttempt(scheme: scheme, user: user, credential: identity.id, from: remote),
            isCorrect: isCorrect, &context)
    }

    private mutating func countFailure(
        _ attempt: LoginAttempt, isThrottled: Bool = false, _ context: inout StepContext
    ) {
        context.statistics.authFailures += 1
        context.effects.notices.append(.loginFailed(attempt, isThrottled: isThrottled))
    }
}
