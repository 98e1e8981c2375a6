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
    /// - Parameter isEnd: whether the input has reached EOF.
    mutating func take(
        _ bytes: inout ByteBuffer, isEnd: Bool
    ) throws(MemberRefusal) -> MemberExchangeStep

    /// Puts back bytes that the exchange consumed but the link still needs. Called when an
    /// asynchronous step (`MemberExchangeStep.later`) has ended the exchange.
    func restore(_ bytes: inout ByteBuffer)

    /// A description of what the exchange is waiting for; nil if it is waiting for the peer.
    var delay: String? { get }
}

extension MemberExchange {
    func restore(_ bytes: inout ByteBuffer) {}
    var delay: String? { nil }
}

struct MemberExchangeStep: Equatable {
    var answer: AuthenticationPacket?
    /// Whether the exchange is complete. Any remaining bytes belong to the link.
    var isOver = false
    /// The pending result, if another thread computes the step. Fails with a `MemberRefusal`.
    var later: EventLoopFuture<MemberExchangeStep>?
}

/// Why a connection with a member is rejected or abandoned.
struct MemberRefusal: Error, Hashable {
    /// The reason and its remedy. In this text, "it" refers to the peer.
    let reason: String
    /// A packet to send before closing the connection.
    var answer: AuthenticationPacket?

    init(_ reason: String, answer: AuthenticationPacket? = nil) {
        self.reason = reason
        self.answer = answer
    }
}

/// The accepting side of member authentication. SASL is either optional or required for the caller.
///
/// Source: SaslQuorumAuthServer, ZooKeeper 3.9.5. Deviation: a caller that fails is rejected even
/// if authentication is optional; Apache's callers disconnect in that case anyway.
struct AcceptedMember: MemberExchange {
    private enum State {
        /// Waiting for the caller to send its server id.
        case awaitingInitialMessage
        /// Waiting for the next byte, which shows whether the caller authenticates.
        case undecided
        /// Waiting for the first token, which identifies the mechanism.
        case awaitingToken
        case digest
        case kerberos
    }

    let opening: AuthenticationPacket? = nil
    /// See `ServerCore.admit`.
    var admit: (_ user: ByteString, _ isCorrect: Bool) -> Bool = { _, _ in true }
    /// Checks a Kerberos token; nil if callers cannot use Kerberos.
    var kerberos: (([UInt8]) -> EventLoopFuture<MemberExchangeStep>)?
    /// The DIGEST-MD5 exchange; nil if callers cannot use passwords.
    private var exchange: DigestMD5?
    private let isRequired: Bool
    private var state: State
    /// The caller's initial message, which is handed to the link when the handshake ends.
    private var initialMessage = ByteBuffer()

    /// - Parameter isElection: whether the caller sends its server id first.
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
    static let wrongPassword = MemberRefusal(
        "it and this server do not know the same password; compare username and password in the "
            + "JAAS section QuorumLearner here with the users in QuorumServer there")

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
        default: throw Self.wrongPassword
        }
    }
}

extension ByteBuffer {
    /// Consumes the next packet from the accepting member. Returns nil if it is incomplete.
    mutating func takeAnswer(isEnd: Bool) throws(MemberRefusal) -> AuthenticationPacket? {
        if let packet = try takeAuthenticationPacket() { return packet }
        if !isEnd { return nil }
        throw MemberRefusal(
            "it disconnected instead of authenticating this server; set quorum.auth.enableSasl=true there "
                + "before quorum.auth.learnerRequireSasl=true here")
    }

    /// The length of the initial message; nil if it is incomplete.
    fileprivate func initialMessageLength() throws(MemberRefusal) -> Int? {
        if StatusRequest.begins(self) { return StatusRequest.byteCount(of: self) }
        do throws(WireError) {
            return try InitialMessage.first(in: readableBytesSpan)?.end
        } catch {
            throw MemberRefusal("malformed message (\(error.words))")
        }
    }

    /// Consumes the next authentication packet. Returns nil if it is incomplete.
    fileprivate mutating func takeAuthenticationPacket() throws(MemberRefusal)
        -> AuthenticationPacket?
    {
        do throws(WireError) {
            let next = try AuthenticationPacket.first(
                in: readableBytesSpan, maximumTokenBytes: KerberosAcceptor.maximumTokenBytes)
            guard let next else { return nil }
            moveReaderIndex(forwardBy: next.end)
            return next.packet
        } catch {
            throw MemberRefusal("it should authenticate, and sent something else (\(error.words))")
        }
    }
}
