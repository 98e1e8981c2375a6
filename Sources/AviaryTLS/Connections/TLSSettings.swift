/// The files of one kind of encrypted connection, and what it demands of the other side.
package struct TLSSettings: Sendable, Hashable {
    /// What a server asks of those who connect.
    package enum ClientCertificate: String, Sendable, Hashable, CaseIterable {
        case need
        /// Whoever has none is let in all the same.
        case want
        case none
    }

    package enum Version: String, Sendable, Hashable, CaseIterable, Comparable {
        case tls12 = "TLSv1.2"
        case tls13 = "TLSv1.3"

        package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
    }

    package var keyStore: StoreFile?
    /// Nil: the system's CAs, or none in a context that only accepts connections.
    package var trustStore: StoreFile?
    package var revocationFile: String?
    package var versions: Set<Version> = [.tls12, .tls13]
    /// By Java's names; none: the library's choice.
    package var cipherSuites: [String] = []
    package var clientCertificate = ClientCertificate.need
    package var sendsCANames = true

    package init() {}

    /// The suites that the library has, by Java's names. Those of TLS 1.3 cannot be chosen there.
    package static let knownSuites: Set<String> = Set(suitesOf12).union(suitesOf13)
    static let suitesOf13 = [
        "TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256",
    ]
    private static let suitesOf12 = [
        "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
        "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
        "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
        "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256", "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
        "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA", "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
        "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA", "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
        "TLS_RSA_WITH_AES_128_GCM_SHA256", "TLS_RSA_WITH_AES_256_GCM_SHA384",
        "TLS_RSA_WITH_AES_128_CBC_SHA", "TLS_RSA_WITH_AES_256_CBC_SHA",
    ]
}
