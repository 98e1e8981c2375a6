import AviaryCore
import AviaryWire

/// A client in a load report. Without a session, it stands for a host's closed or minor connections.
package struct LoadClient: Hashable, Codable, Sendable {
    static let maximumIdentityBytes = 256

    package var session: String?
    /// Nil for a writer that is known only by the watch events that it has fired.
    package var host: String?
    package var identity: String?
    package var tenant: String?

    var withoutSession: LoadClient { LoadClient(host: host, identity: identity, tenant: tenant) }

    package var name: String {
        guard let host else { return session ?? "(other clients)" }
        return [host, session ?? "(other connections)", identity, tenant.map { "[\($0)]" }]
            .compactMap(\.self).joined(separator: " ")
    }
}

extension LoadClient {
    init(_ source: LoadSource, in reading: LoadReading) {
        session = source.session == .none ? nil : "\(source.session)"
        host = source.host.map { "\($0)" }
        identity = reading.identity(of: source).map {
            "\($0.scheme):"
                + String(decoding: $0.id.bytes.prefix(Self.maximumIdentityBytes), as: UTF8.self)
        }
        tenant = reading.tenant(of: source)
    }
}
