import Synchronization

/// The initiator's side of one login by SASL GSSAPI (RFC 4752), with mutual authentication.
package final class KerberosInitiator: Sendable {
    package struct Step: Hashable, Sendable {
        package let token: [UInt8]
        /// Whether this is the last token: the server has proven its identity, and only has to
        /// confirm the login.
        package let isLast: Bool
    }

    package typealias Completion = @Sendable (Result<Step, KerberosError>) -> Void

    private enum State {
        /// Waiting for the server's mutual authentication token.
        case negotiating
        /// Waiting for the server to offer its security layers.
        case awaitingOffer
    }

    package let service: String
    private let tickets: KerberosTickets
    private let started = Mutex<(ticket: KerberosTickets.Ticket, context: GSSContext<State>)?>(nil)

    package init(to service: String, with tickets: KerberosTickets) {
        self.service = service
        self.tickets = tickets
    }

    /// Generates the next token; pass an empty challenge for the first token. `completion` may run
    /// on any thread.
    package func step(_ challenge: [UInt8], then completion: @escaping Completion) {
        guard let (ticket, context) = started.withLock({ $0 }) else {
            return start(then: completion)
        }
        context.step(
            { handle, state throws(KerberosError) in
                try Self.step(challenge, ticket, &handle, &state)
            },
            then: { [self] result in
                if case .failure = result { reportRefusal() }
                completion(result)
            })
    }

    /// Schedules a new ticket fetch after a rejected login, because the server's key may have been
    /// replaced.
    package func reportRefusal() { tickets.renewSoon(service) }

    private func start(then completion: @escaping Completion) {
        tickets.ticket(for: service) { [self] result in
            switch result {
            case .failure(let error): completion(.failure(error))
            case .success(let ticket):
                let context = GSSContext(State.negotiating, ticket.credential.library, on: .callers)
                started.withLock { $0 = (ticket, context) }
                step([], then: completion)
            }
        }
    }

    private static func step(
        _ challenge: [UInt8], _ ticket: KerberosTickets.Ticket,
        _ handle: inout GSSLibrary.Handle, _ state: inout State?
    ) throws(KerberosError) -> Step {
        let library = ticket.credential.library
        switch state {
        case .negotiating:
            let reply = try library.initiate(
                challenge, as: ticket.credential.handle, to: ticket.service, context: &handle)
            if reply.isComplete { state = .awaitingOffer }
            return Step(token: reply.token, isLast: false)
        case .awaitingOffer:
            state = nil
            let offer = try library.unwrap(challenge, context: handle)
            guard offer.count == SecurityLayer.headerBytes, offer[0] & SecurityLayer.none != 0
            else { throw KerberosError("the server requires a SASL security layer") }
            // An empty authorization identity means the initiator's own principal.
            let choice = [SecurityLayer.none, 0, 0, 0]
            return Step(token: try library.wrap(choice, context: handle), isLast: true)
        case nil: throw KerberosError("a token came after the login had ended")
        }
    }
}
