package import NIOCore
import NIOSSL

/// The result of inspecting a server's TLS handshake.
package struct TLSLook: Sendable {
    /// The server's chain, leaf first; empty if the handshake did not get that far.
    package var certificates: [CertificateFacts] = []
    /// Whether the certificate matches the host that was connected to.
    package var isForHost = false
    /// Why the trust store would reject the chain; nil if it is accepted or there is no trust
    /// store.
    package var refusal: String?
    /// Why the handshake failed; nil if it completed.
    package var failure: TLSFailure?

    package init() {}
}

extension TLSContext {
    /// Performs a handshake that accepts any certificate, only to inspect it. No secrets may be
    /// sent on the connection.
    ///
    /// - Parameters:
    ///   - host: the name or address that was connected to.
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
