/// The files of one TLS endpoint, and its requirements on peers.
package struct TLSSettings: Sendable, Hashable {
    /// Whether a server requires, requests or ignores client certificates.
    package enum ClientCertificate: String, Sendable, Hashable, CaseIterable {
        case need
        /// A certificate is requested, but optional.
        case want
        case none
    }

    package enum Version: String, Sendable, Hashable, CaseIterable, Comparable {
        case tls12 = "TLSv1.2"
        case tls13 = "TLSv1.3"

        package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
    }

    package var keyStore: StoreFile?
    /// The trusted CAs. Nil selects the system's CAs, or no CAs in a server-only context.
    package var trustStore: StoreFile?
    /// Takes the place of `keyStore` when this endpoint connects to another.
    package var clientKeyStore: StoreFile?
    /// Takes the place of `trustStore` when this endpoint verifies those that connect to it.
    package var serverTrustStore: StoreFile?
    package var revocationFile: String?
    /// A file with an earlier run's `TLSContext.revocationRecord`. It need not exist.
    package var revocationRecordFile: String?
    package var versions: Set<Version> = [.tls12, .tls13]
    /// Java's cipher suite names; empty selects the library's defaults.
    package var cipherSuites: [String] = []
    package var clientCertificate = ClientCertificate.need
    package var sendsCANames = true

    package init() {}

    /// The certificate that this endpoint presents in a role.
    package func keyStore(as role: TLSRole) -> StoreFile? {
        role == .client ? clientKeyStore ?? keyStore : keyStore
    }

    /// The CAs with which this endpoint verifies its peers in a role.
    package func trustStore(as role: TLSRole) -> StoreFile? {
        role == .server ? serverTrustStore ?? trustStore : trustStore
    }

    /// The supported cipher suites, by their Java names. BoringSSL does not allow choosing among
    /// the TLS 1.3 suites.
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
