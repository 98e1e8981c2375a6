import AviaryCore
import AviaryDigests
import AviaryKerberos
import AviaryWire
import NIOCore

/// An authentication handshake between two members, before the link's own messages.
protocol MemberExchange {
    /// The packet that this side sends first.
    var opening: AuthenticationPacket? { get }

    /// Consumes the handshake's part of the received bytes.
    ///
    /// - Parameter isEnd: nothing more will come.
    mutating func take(
        _ bytes: inout ByteBuffer, isEnd: Bool
    ) throws(MemberRefusal) -> MemberExchangeStep

    /// Puts back consumed bytes that belong to the link, after a `later` step has ended the
    /// exchange.
    func restore(_ bytes: inout ByteBuffer)

    /// What the exchange waits for, if not the other side.
    var delay: String? { get }
}

extension MemberExchange {
    func restore(_ bytes: inout ByteBuffer) {}
    var delay: String? { nil }
}

struct MemberExchangeStep: Equatable {
    var answer: AuthenticationPacket?
    /// Whatever bytes are left are for the link.
    var isOver = false
    /// The pending result, if another thread computes the step. Fails with a `MemberRefusal`.
    var later: EventLoopFuture<MemberExchangeStep>?
}

/// Why a connection with a member is rejected or abandoned.
struct MemberRefusal: Error, Hashable {
    /// With the remedy; "it" is the other side.
    let reason: String
    /// Is sent before the connection is closed.
    var answer: AuthenticationPacket?

    init(_ reason: String, answer: AuthenticationPacket? = nil) {
        self.reason = reason
        self.answer = answer
    }
}

/// The accepting side. It lets the caller authenticate by SASL, or demands it.
///
/// Source: SaslQuorumAuthServer, ZooKeeper 3.9.5. Deviation: a caller that fails is rejected even
/// if authentication is optional; Apache's callers disconnect in that case anyway.
struct AcceptedMember: MemberExchange {
    private enum State {
        /// The caller is to say which server it is.
        case awaitingInitialMessage
        /// The next byte tells whether the caller authenticates.
        case undecided
        /// The first token tells the mechanism.
        case awaitingToken
        case digest
        case kerberos
    }

    let opening: AuthenticationPacket? = nil
    /// See `ServerCore.admit`.
    var admit: (_ user: ByteString, _ isCorrect: Bool) -> Bool = { _, _ in true }
    /// Checks a Kerberos token; nil if callers cannot use Kerberos.
    var kerberos: (([UInt8]) -> EventLoopFuture<MemberExchangeStep>)?
    /// Nil if callers cannot use passwords.
    private var exchange: DigestMD5?
    private let isRequired: Bool
    private var state: State
    /// Saved, and handed to the link when the handshake ends.
    private var initialMessage = ByteBuffer()

    /// - Parameter isElection: the caller first says which server it is.
    init(_ exchange: DigestMD5?, isRequired: Bool, isElection: Bool) {
        self.exchange = exchange
        self.isRequired = isRequired
        state = isElection ? .awaitingInitialMessage : .undecided
    }

    mutating func take(
        _ bytes: inout ByteBuffer, isEnd: Bool
    ) throws(MemberRefusal) -> MemberExchangeStep {
        if case .awaitingInitialMessage = state {
            guard let length = try bytes.initialMessageLength(),
                let message = bytes.readSlice(length: length)
            else { return MemberExchangeStep() }
            initialMessage = message
            state = .undecided
        }
        if case .undecided = state {
            guard let first = bytes.readableBytesView.first else {
                // A server with a smaller id only requests a connection back, and disconnects.
                let isOver = isEnd && !isRequired && initialMessage.readableBytes > 0
                return isOver ? end(&bytes) : MemberExchangeStep()
            }
            if first != AuthenticationPacket.firstByte {
                if !isRequired { return end(&bytes) }
                throw MemberRefusal(
                    "it does not authenticate, and quorum.auth.serverRequireSasl=true asks for that; set "
                        + "quorum.auth.learnerRequireSasl=true there")
            }
            state = .awaitingToken
        }
        guard let packet = try bytes.takeAuthenticationPacket() else { return MemberExchangeStep() }
        if case .awaitingToken = state {
            state =
                exchange == nil || (kerberos != nil && !packet.token.isEmpty) ? .kerberos : .digest
        }
        if case .kerberos = state, let kerberos {
            return MemberExchangeStep(later: kerberos(packet.token))
        }
        return try takeDigest(packet.token, &bytes)
    }

    private mutating func takeDigest(
        _ token: [UInt8], _ bytes: inout ByteBuffer
    ) throws(MemberRefusal) -> MemberExchangeStep {
        let step = exchange?.step(token) ?? .refused
        if step == .refused || exchange?.checkedUser != nil,
            !admit(exchange?.checkedUser ?? "", step != .refused)
        {
            throw MemberRefusal("too many logins from its address have failed")
        }
        switch step {
        case .challenge(let token):
            return MemberExchangeStep(answer: AuthenticationPacket(.inProgress, token))
        case .authenticated(_, let token):
            return end(&bytes, AuthenticationPacket(.succeeded, token))
        case .refused:
            throw MemberRefusal(
                "it does not know the password of a user; compare username and password in its JAAS "
                    + "section QuorumLearner with the users in QuorumServer here",
                answer: AuthenticationPacket(.failed))
        }
    }

    private func end(
        _ bytes: inout ByteBuffer, _ answer: AuthenticationPacket? = nil
    ) -> MemberExchangeStep {
        restore(&bytes)
        return MemberExchangeStep(answer: answer, isOver: true)
    }

    func restore(_ bytes: inout ByteBuffer) {
        var all = initialMessage
        all.writeBuffer(&bytes)
        bytes = all
    }
}

/// The connecting side of DIGEST-MD5 authentication.
///
/// Source: SaslQuorumAuthLearner, ZooKeeper 3.9.5.
struct CallingMember: MemberExchange {
    /// The mechanism has no initial response.
    let opening: AuthenticationPacket? = AuthenticationPacket(.inProgress)
    private var exchange: DigestMD5Client

    init(_ exchange: DigestMD5Client) {
        self.exchange = exchange
    }

    mutating func take(
        _ bytes: inout ByteBuffer, isEnd: Bool
    ) throws(MemberRefusal) -> MemberExchangeStep {
        guard let packet = try bytes.takeAnswer(isEnd: isEnd) else { return MemberExchangeStep() }
        let step = packet.status == .failed ? .refused : exchange.step(packet.token)
        switch (packet.status, step) {
        case (.inProgress, .answer(let token)):
            return MemberExchangeStep(answer: AuthenticationPacket(.inProgress, token))
        case (.succeeded, .done): return MemberExchangeStep(isOver: true)
        default:
            throw MemberRefusal(
                "it and this server do not know the same password; compare username and password in the "
                    + "JAAS section QuorumLearner here with the users in QuorumServer there")
        }
    }
}

extension ByteBuffer {
    /// The called member's next packet; nil if it has not all arrived.
    mutating func takeAnswer(isEnd: Bool) throws(MemberRefusal) -> AuthenticationPacket? {
        if let packet = try takeAuthenticationPacket() { return packet }
        if !isEnd { return nil }
        throw MemberRefusal(
            "it disconnected instead of authenticating this server; set quorum.auth.enableSasl=true there "
                + "before quorum.auth.learnerRequireSasl=true here")
    }

    /// Nil if it has not all arrived.
    fileprivate func initialMessageLength() throws(MemberRefusal) -> Int? {
        if StatusRequest.begins(self) { return StatusRequest.byteCount }
        do throws(WireError) {
            return try InitialMessage.first(in: readableBytesSpan)?.end
        } catch {
            throw MemberRefusal("malformed message (\(error.words))")
        }
    }

    /// Nil if the next one has not all arrived.
    fileprivate mutating func takeAuthenticationPacket() throws(MemberRefusal)
        -> AuthenticationPacket?
    {
        do throws(WireError) {
            let next = try AuthenticationPacket.first(
                in: readableBytesSpan, longestToken: KerberosAcceptor.maximumTokenBytes)
            guard let next else { return nil }
            moveReaderIndex(forwardBy: next.end)
            return next.packet
        } catch {
            throw MemberRefusal("it should authenticate, and sent something else (\(error.words))")
        }
    }
}
