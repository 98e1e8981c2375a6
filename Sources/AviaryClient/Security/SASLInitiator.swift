import AviaryDigests
import AviaryKerberos
import AviaryWire
import NIOCore
import NIOPosix

/// The client's side of a SASL login outside a session. Use a copy for each connection: the copies
/// share their Kerberos tickets.
package struct SASLInitiator: Sendable {
    private static let ticketLimit = TimeAmount.seconds(5)

    private let configuration: ClientConfiguration
    private let tickets: KerberosTickets?
    private var password: DigestMD5Client?
    private var kerberos: KerberosInitiator?
    private var hasSentLastToken = false

    /// Returns nil if the configuration has no SASL login.
    package init?(_ configuration: ClientConfiguration) {
        guard configuration.sasl?.isTentative == false || configuration.kerberos != nil else {
            return nil
        }
        self.configuration = configuration
        tickets = configuration.kerberos.map { KerberosTickets.shared($0.source) }
    }

    /// See `SASLCredential.isOptional`.
    package var isOptional: Bool { configuration.sasl?.isOptional == true }

    package mutating func firstToken(for host: Host) async throws(ConnectionFailure) -> [UInt8] {
        if let tickets, let service = configuration.kerberos?.service(at: host) {
            kerberos = KerberosInitiator(to: service, with: tickets)
            return try await token(after: [])
        }
        let nonce = String(UInt128.random(in: 0...UInt128.max), radix: 36)
        password = configuration.sasl.map {
            DigestMD5Client(user: $0.user, password: $0.password, clientNonce: nonce)
        }
        return []
    }

    package mutating func token(after challenge: [UInt8]) async throws(ConnectionFailure) -> [UInt8]
    {
        guard let kerberos else {
            guard case .answer(let token) = password?.step(challenge) else { throw .unreadable }
            return token
        }
        let loop = MultiThreadedEventLoopGroup.singleton.any()
        let result = loop.makePromise(of: KerberosInitiator.Step.self)
        let timeout = loop.scheduleTask(in: Self.ticketLimit) {
            result.fail(ChannelError.connectTimeout(Self.ticketLimit))
        }
        defer { timeout.cancel() }
        kerberos.step(challenge) { result.completeWith($0.mapError { $0 }) }
        do {
            let step = try await result.futureResult.get()
            hasSentLastToken = step.isLast
            return step.token
        } catch let error as KerberosError {
            throw .kerberos(service: kerberos.service, reason: error.description.onOneLine)
        } catch {
            throw .noTicket(service: kerberos.service)
        }
    }

    /// Whether a server that reports success has proven its own identity.
    package mutating func accepts(proof: [UInt8]) -> Bool {
        hasSentLastToken || password?.step(proof) == .done
    }

    /// See `KerberosInitiator.reportRefusal`.
    package func reportRefusal() { kerberos?.reportRefusal() }
}
