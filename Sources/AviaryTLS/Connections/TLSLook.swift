package import NIOCore
import NIOSSL

/// What a server shows in a TLS handshake.
package struct TLSLook: Sendable {
    /// Its own first; none: it has come to no handshake.
    package var certificates: [CertificateFacts] = []
    /// Whether its certificate is for the host that was called.
    package var isForHost = false
    /// Why a client with this trust store would not go on; nil: it would, or has no trust store.
    package var refusal: String?
    /// Why the handshake came to no end; nil: it did.
    package var failure: TLSFailure?

    package init() {}
}

extension TLSContext {
    /// Shakes hands with a server that this side has connected to, whatever its certificate: only to look at
    /// it, and to tell it nothing.
    ///
    /// - Parameters:
    ///   - host: whom this side has called, by name or address.
    ///   - finished: called once, on the channel's loop. After a failure the connection is closed.
    package func look(
        at channel: any Channel, of host: String, within limit: TimeAmount,
        finished: @escaping (TLSLook) -> Void
    ) throws {
        let (context, verifier) = context(for: .client)
        let hasTrustStore = settings.trustStore != nil
        var look = TLSLook()
        let tls = try NIOSSLClientHandler(
            context: context, serverHostname: Self.indication(host),
            customVerificationCallback: { certificates, promise in
                let chain = certificates.compactMap(\.parsed)
                look.certificates = chain.map(CertificateFacts.init)
                look.isForHost = chain.first?.isFor(oneOf: [host]) ?? false
                if hasTrustStore {
                    look.refusal = verifier.refusal(of: chain, as: [.server])?.description
                }
                promise.succeed(.certificateVerified)
            })
        let handshake = TLSHandshake(tls, nil, limit, true) { result in
            if case .failure(let failure) = result { look.failure = failure }
            finished(look)
        }
        try channel.pipeline.syncOperations.addHandlers([tls, handshake], position: .last)
    }
}
