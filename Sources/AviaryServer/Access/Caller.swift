package import AviaryCore
package import AviaryWire
import Zab

/// The sender of a word or an HTTP request.
package struct Caller: Sendable {
    /// How a request has reached the admin port.
    package struct Arrival: Sendable {
        /// Whether the connection has a certificate that the client port accepts.
        package var hasClientCertificate = false

        package init() {}
    }

    let remote: RemoteAddress
    let identities: [Identity]
    /// Nil if the client ports do not limit the caller, as when it has come through one.
    package var arrival: Arrival?
    /// Why the caller gets nothing that is open to all clients; nil for most callers.
    package var distrust: String?
    /// A sentence for the refusal of a caller without a login.
    package var loginAdvice: String?

    package init(remote: RemoteAddress, identities: [Identity]) {
        self.remote = remote
        self.identities = identities
    }

    var logins: [Identity] { identities.filter(\.isAuthenticated) }
}

extension RemoteAddress {
    package var isLoopback: Bool { HostText.isLoopback(canonical: HostText.canonical("\(host)")) }
}
