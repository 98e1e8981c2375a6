#if TLS
    import AviaryDigests
    package import AviaryTLS

    /// The TLS settings of a ``ZooKeeper``: trusted CAs and the client certificate.
    ///
    /// ```swift
    /// var configuration = ClientConfiguration()
    /// configuration.tls = ClientTLS(authorities: "ca.pem", identity: .file(pathOfCertificate))
    /// ```
    ///
    /// Files may be PEM, Java key stores or PKCS #12. They are reloaded when they change, and a new
    /// certificate takes effect on the next connection.
    public struct ClientTLS: Hashable, Sendable {
        /// The trusted CAs; nil selects the system's trust store.
        public var authorities: Source?
        /// The client's certificate and private key; nil presents no certificate.
        public var identity: Source?
        /// Whether to verify that a server's certificate matches the host in the connect string.
        public var checksHost = true
        /// Where a command found the certificate, for the error.
        package var origin: String?

        public init(authorities: Source? = nil, identity: Source? = nil) {
            self.authorities = authorities
            self.identity = identity
        }

        /// Certificates, and a private key if there is one. A string literal is a file's path.
        public struct Source: Hashable, Sendable, ExpressibleByStringLiteral {
            package var store: StoreFile

            public init(stringLiteral path: String) {
                self = .file(path)
            }

            /// A single file with the certificates and any key, or `NAME.crt` with its key in
            /// `NAME.key`.
            ///
            /// - `passwordFile`: a file containing the password, which takes precedence
            ///   over `password`.
            public static func file(
                _ path: String, password: String? = nil, passwordFile: String? = nil
            ) -> Source {
                Source(store: StoreFile(path, password: password, passwordPath: passwordFile))
            }

            /// A certificate and its private key in two PEM files.
            public static func files(
                certificate: String, key: String, password: String? = nil
            ) -> Source {
                var store = StoreFile(certificate, password: password)
                store.keyPath = key
                return Source(store: store)
            }

            /// The text of a PEM file.
            public static func pem(_ text: String, password: String? = nil) -> Source {
                var store = StoreFile("the PEM text", password: password)
                store.content = Secret(Array(text.utf8))
                return Source(store: store)
            }

            private init(store: StoreFile) {
                self.store = store
            }
        }
    }
#endif
