#if TLS
    import AviaryDigests
    package import AviaryTLS

    /// How a ``ZooKeeper`` encrypts its connections, and who it is to the servers.
    ///
    /// ```swift
    /// var configuration = ClientConfiguration()
    /// configuration.tls = ClientTLS(authorities: "ca.pem", identity: "app.pem")
    /// ```
    ///
    /// Files may be PEM, Java key stores or PKCS #12, and are read again when they have changed: a new
    /// certificate counts from the next connection on.
    public struct ClientTLS: Hashable, Sendable {
        /// Whose certificates are accepted; nil: those of the system's authorities.
        public var authorities: Source?
        /// This client's certificate and private key; nil: it shows none.
        public var identity: Source?
        /// Whether a server's certificate has to be for the name or address in the connect string.
        public var checksHost = true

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

            /// One file with everything, or `NAME.crt` with its key in `NAME.key`.
            ///
            /// - Parameter passwordFile: a file with the password, which counts before `password`.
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
