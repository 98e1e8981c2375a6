/// The server's side of SASL GSSAPI (RFC 4752), for one service principal. The acceptor never
/// contacts the KDC, and picks up new keys in the keytab without a restart.
package struct KerberosAcceptor: Sendable {
    /// The maximum size of a token. Tickets from Active Directory include the user's groups, and
    /// can approach this size.
    package static let maximumTokenBytes = 64 << 10

    private let principal: String
    private let credential: GSSCredential
    /// A credential without a name, so that the library tries every key of the keytab.
    private let anyKey: GSSCredential

    /// Reads the keytab, and so blocks.
    ///
    /// - Parameter replayCache: the file that records accepted tokens; nil leaves the choice to the library.
    package init(principal: String, keytab: String, replayCache: String?) throws(KerberosError) {
        var store = ["keytab": "FILE:\(keytab)"]
        store["rcache"] = replayCache.map { "file2:\($0)" }
        self.principal = principal
        credential = try GSSCredential(.accept, as: principal, from: store)
        anyKey = try GSSCredential(.accept, as: nil, from: store)
    }

    /// Accepts a ticket, falling back to any key version of this principal. For a named principal,
    /// MIT's library requires the exact key version of the ticket. Java falls back to another
    /// version, and keytabs made with `ktutil addent -k 1` rely on that fallback.
    private func accept(
        _ token: [UInt8], context: inout GSSLibrary.Handle
    ) throws(KerberosError) -> (principal: String, reply: [UInt8]) {
        let library = credential.library
        do {
            return try library.accept(token, as: credential.handle, context: &context)
        } catch {
            library.release(context: context)
            context = 0
            // If the fallback fails too, throw the first error, which is more specific.
            guard let accepted = try? library.accept(token, as: anyKey.handle, context: &context),
                try library.isAccepted(context, as: principal)
            else { throw error }
            return accepted
        }
    }

    /// Starts a login, without calling the library.
    package func begin(on threads: KerberosThreads) -> Exchange {
        Exchange(acceptor: self, context: GSSContext(.new, credential.library, on: threads))
    }

    /// One initiator's login.
    package struct Exchange: Sendable {
        package enum Step: Hashable, Sendable {
            case challenge([UInt8])
            /// - Parameter authorizationID: the name that the initiator asks to act as; it is not
            ///   authenticated.
            case authenticated(principal: String, authorizationID: [UInt8])
        }

        fileprivate enum State {
            /// Waiting for the ticket.
            case new
            /// Waiting for the initiator to acknowledge the mutual authentication token.
            case proven(principal: String)
            /// Waiting for the initiator to choose a security layer.
            case offered(principal: String)
        }

        fileprivate let acceptor: KerberosAcceptor
        fileprivate let context: GSSContext<State>

        /// The server's offer: no security layer, and Java's buffer size.
        private static let offer: [UInt8] = [SecurityLayer.none, 1, 0, 0]

        /// Processes the initiator's next token. `completion` may run on any thread.
        package func step(
            _ token: [UInt8],
            then completion: @escaping @Sendable (Result<Step, KerberosError>) -> Void
        ) {
            guard token.count <= KerberosAcceptor.maximumTokenBytes else {
                return completion(.failure(KerberosError("the token is longer than 64 KiB")))
            }
            context.step(
                { handle, state throws(KerberosError) in try step(token, &handle, &state) },
                then: completion)
        }

        private func step(
            _ token: [UInt8], _ handle: inout GSSLibrary.Handle, _ state: inout State?
        ) throws(KerberosError) -> Step {
            let library = acceptor.credential.library
            switch state {
            case .new:
                if token.isEmpty {
                    throw KerberosError("the first token is empty, as with DIGEST-MD5")
                }
                let (principal, proof) = try acceptor.accept(token, context: &handle)
                state = .proven(principal: principal)
                return proof.isEmpty ? try step([], &handle, &state) : .challenge(proof)
            case .proven(let principal):
                state = .offered(principal: principal)
                return .challenge(try library.wrap(Self.offer, context: handle))
            case .offered(let principal):
                state = nil
                let choice = try library.unwrap(token, context: handle)
                guard choice.count >= SecurityLayer.headerBytes, choice[0] == SecurityLayer.none
                else {
                    throw KerberosError("\(principal) asks for a SASL security layer; use TLS")
                }
                return .authenticated(
                    principal: principal,
                    authorizationID: Array(choice.dropFirst(SecurityLayer.headerBytes)))
            case nil: throw KerberosError("a token came after the login had ended")
            }
        }
    }
}
