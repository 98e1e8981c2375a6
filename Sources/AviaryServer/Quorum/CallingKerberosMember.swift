import AviaryKerberos
import AviaryWire
import NIOCore

/// The connecting side of SASL GSSAPI authentication between members.
///
/// Source: SaslQuorumAuthLearner, ZooKeeper 3.9.5. Deviation: the called member has to prove its
/// identity too.
final class CallingKerberosMember: MemberExchange {
    private enum State {
        /// The first token has not been produced yet.
        case new
        /// Waiting for the other member to prove its identity.
        case negotiating
        /// Waiting for the other member to confirm the login.
        case awaitingVerdict
    }

    /// Nil, because the first token is produced asynchronously.
    let opening: AuthenticationPacket? = nil
    private let initiator: KerberosInitiator
    private let loop: any EventLoop
    private var state = State.new

    init(_ initiator: KerberosInitiator, on loop: any EventLoop) {
        self.initiator = initiator
        self.loop = loop
    }

    var delay: String? {
        state == .new ? "the KDC has not issued a ticket for \(initiator.service)" : nil
    }

    func take(_ bytes: inout ByteBuffer, isEnd: Bool) throws(MemberRefusal) -> MemberExchangeStep {
        if state == .new { return answer([]) }
        guard let packet = try bytes.takeAnswer(isEnd: isEnd) else { return MemberExchangeStep() }
        switch (packet.status, state) {
        case (.inProgress, .negotiating): return answer(packet.token)
        case (.succeeded, .awaitingVerdict): return MemberExchangeStep(isOver: true)
        default:
            initiator.reportRefusal()
            throw MemberRefusal(
                "it refused this server's Kerberos login to \(initiator.service); its log says why")
        }
    }

    private func answer(_ challenge: [UInt8]) -> MemberExchangeStep {
        let promise = loop.makePromise(of: KerberosInitiator.Step.self)
        initiator.step(challenge) { [service = initiator.service] result in
            promise.completeWith(
                result.mapError {
                    MemberRefusal("Kerberos login to \(service) failed: \($0)".asLogText)
                })
        }
        let later = promise.futureResult.assumeIsolated().map { step in
            self.state = step.isLast ? .awaitingVerdict : .negotiating
            return MemberExchangeStep(answer: AuthenticationPacket(.inProgress, step.token))
        }
        return MemberExchangeStep(later: later.nonisolated())
    }
}
