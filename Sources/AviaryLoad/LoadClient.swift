import AviaryCore
import AviaryWire

/// A client in a load report. Without a session, it stands for a host's closed or minor connections.
package struct LoadClient: Hashable, Codable, Sendable {
    package var session: String?
    /// Nil for a writer that is known only by the watch events that it has fired.
    package var host: String?
    package var identity: String?
    package var tenant: String?

    package var name: String {
        guard let host else { return session ?? "(other clients)" }
        return [host, session ?? "(other connections)", identity, tenant.map { "[\($0)]" }]
            .compactMap(\.self).joined(separator: " ")
    }
}

extension LoadClient {
    init(_ client: RecordedClient) {
        session = client.session == .none ? nil : "\(client.session)"
        host = client.host.map { "\($0)" }
        identity = client.identity.map {
            "\($0.scheme):" + String(decoding: $0.id.bytes, as: UTF8.self)
        }
        tenant = client.tenant
    }

    init(_ source: LoadSource, in reading: LoadReading) {
        self.init(RecordedClient(source, in: reading))
    }
}
