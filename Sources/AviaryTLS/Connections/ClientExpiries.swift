package import NIOCore
import Synchronization

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// When the certificates of connected clients expire. Such a client works until it reconnects.
package final class ClientExpiries: Sendable {
    package struct Expiry: Hashable, Sendable {
        package let name: String
        fileprivate let date: Date

        package var daysLeft: Int { date.daysLeft }
        package var lastDay: String { date.day }
        package var isNear: Bool { daysLeft < TLSContext.warnedDays }
    }

    /// Certificates with at most this lifetime are renewed automatically, well before its last tenth.
    private static let shortLifetimeSeconds = 3.5 * 86_400

    private static let refusalSeconds = 600.0
    private static let maximumExpiring = 1024

    private struct State {
        var connectionCounts: [Expiry: Int] = [:]
        /// The clients that last connected with a certificate near its end, by subject. Only their
        /// refusals count, since anyone can present an expired certificate.
        var expiring: [String: (expiry: Expiry, refusedAt: Date)] = [:]
    }

    private let state = Mutex(State())

    /// Among the clients that are connected, or were refused lately.
    package var first: Expiry? {
        let since = Date() - Self.refusalSeconds
        return state.withLock {
            $0.expiring.values.filter { $0.refusedAt > since }.map(\.expiry)
                + $0.connectionCounts.keys
        }.min { $0.date < $1.date }
    }

    package func note(_ handshake: Result<TLSPeer?, TLSFailure>, on channel: any Channel) {
        switch handshake {
        case .success(let peer): if let peer { add(peer.certificate, on: channel) }
        case .failure(let failure):
            guard let subject = failure.subject, failure.cause == .certificate else { return }
            state.withLock { $0.expiring[subject]?.refusedAt = Date() }
        }
    }

    /// Counts the client until its channel closes, unless its certificate is short-lived and was fresh.
    private func add(_ certificate: TLSCertificate, on channel: any Channel) {
        let expiry = Expiry(name: certificate.shownName, date: certificate.notValidAfter)
        let lifetime = expiry.date.timeIntervalSince(certificate.notValidBefore)
        state.withLock { $0.expiring[expiry.name] = nil }
        guard
            lifetime > Self.shortLifetimeSeconds || expiry.date.timeIntervalSinceNow < lifetime / 10
        else { return }
        state.withLock {
            $0.connectionCounts[expiry, default: 0] += 1
            if expiry.isNear, $0.expiring.count < Self.maximumExpiring {
                $0.expiring[expiry.name] = (expiry, .distantPast)
            }
        }
        channel.closeFuture.whenComplete { [self] _ in
            state.withLock {
                $0.connectionCounts[expiry] = $0.connectionCounts[expiry].flatMap {
                    $0 > 1 ? $0 - 1 : nil
                }
            }
        }
    }
}
