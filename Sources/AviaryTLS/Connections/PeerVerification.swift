import NIOCore
import NIOSSL

/// The verification of one connection's peer, on its event loop.
final class PeerVerification {
    private let verifier: CertificateVerifier
    private var expectation: TLSExpectation
    /// The context whose trust store verified the peer.
    private var owner: TLSContext
    private var isGuest = false
    private var chain: [TLSCertificate] = []
    private var leaf: TLSCertificate? { chain.first }
    /// Whether the peer's certificates have arrived.
    private(set) var hasBegun = false
    private(set) var refusal: CertificateRefusal?

    init(_ verifier: CertificateVerifier, of owner: TLSContext, _ expectation: TLSExpectation) {
        self.owner = owner
        self.verifier = verifier
        self.expectation = expectation
    }

    /// NIOSSL's callback.
    func verify(
        _ certificates: [NIOSSLCertificate], _ promise: EventLoopPromise<NIOSSLVerificationResult>
    ) {
        hasBegun = true
        let limit = CertificateVerifier.maximumChainLength
        let chain = certificates.count > limit ? [] : certificates.compactMap(\.parsed)
        guard chain.count == certificates.count else {
            let reason =
                certificates.count > limit ? "has more than \(limit) certificates" : "is malformed"
            refusal = CertificateRefusal(nil, .certificate, reason)
            return promise.succeed(.failed)
        }
        check(chain, isResumed: false)
        guard refusal?.cause == .hosts, let lookUp = expectation.otherNames.take() else {
            return promise.succeed(refusal == nil ? .certificateVerified : .failed)
        }
        lookUp().assumeIsolated().whenComplete { [self] names in
            expectation.names? += (try? names.get()) ?? []
            verify(certificates, promise)
        }
    }

    /// The peer of a finished handshake. A resumed session skips the callback, so its certificate is verified here.
    func peer(_ certificate: @autoclosure () -> NIOSSLCertificate?) -> TLSPeer? {
        if !hasBegun, let resumed = certificate()?.parsed {
            // Skip the host name check: it may need a reverse DNS lookup, and it was already done
            // in the session's original handshake.
            if expectation.otherNames != nil { expectation.names = nil }
            check([resumed], isResumed: true)
        }
        hasBegun = true
        return leaf.map {
            TLSPeer($0, chain: chain, isPinned: verifier.trust.contains($0), isGuest: isGuest)
        }
    }

    /// Registers an accepted peer's connection, so that it can be closed if the certificate is
    /// revoked later. Rejects the peer if the certificate has just been revoked.
    func track(_ channel: any Channel) {
        guard refusal == nil, let leaf, !owner.track(channel, chain: chain) else { return }
        refusal = CertificateRefusal(leaf, .certificate, "is revoked")
    }

    private func check(_ shown: [TLSCertificate], isResumed: Bool) {
        func verdict(of verifier: CertificateVerifier) -> CertificateRefusal? {
            chain = shown + (isResumed ? verifier.knownIntermediates : [])
            return verifier.refusal(of: chain, as: expectation.roles, names: expectation.names)
        }
        refusal = verdict(of: verifier)
        if refusal?.cause == .issuer, let (names, context) = expectation.guests,
            let leaf, names.contains(leaf.shownName)
        {
            (owner, isGuest) = (context, true)
            refusal = verdict(of: context.verifier(as: .server))
        }
    }
}

/// Limits how much an unauthenticated peer can make the TLS library parse before its certificate is
/// verified.
final class HandshakeSizeLimit: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    /// Ten certificates with RSA keys of 4096 bits take 14 KiB.
    private static let maximumBytes = 20 << 10

    private let verification: PeerVerification
    private var remainingBytes = maximumBytes

    init(_ verification: PeerVerification) { self.verification = verification }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var rest = unwrapInboundIn(data)
        if remainingBytes > 0,
            let allowed = rest.readSlice(length: min(remainingBytes, rest.readableBytes))
        {
            remainingBytes -= allowed.readableBytes
            context.fireChannelRead(wrapInboundOut(allowed))
        }
        if verification.hasBegun {
            if rest.readableBytes > 0 { context.fireChannelRead(wrapInboundOut(rest)) }
            context.pipeline.syncOperations.removeHandler(self, promise: nil)
        } else if rest.readableBytes > 0 {
            context.fireErrorCaught(
                TLSFailure(
                    "sends a TLS handshake of more than \(Self.maximumBytes) bytes",
                    cause: .certificate))
        }
    }
}
