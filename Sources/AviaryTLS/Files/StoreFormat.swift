import SwiftASN1

/// A store's format. It is detected from the content, because configured file names and types are
/// often wrong, and Java tolerates such mismatches too.
enum StoreFormat {
    case pem
    case java
    case pkcs12
    /// Certificates in DER, or a PKCS #7 bundle.
    case certificates([[UInt8]])
    /// An unsupported format. The closure builds the error text from the file's path.
    case other((String) -> String)

    init(_ bytes: [UInt8]) {
        if JavaKeyStore.begins(bytes) {
            self = .java
        } else if bytes.starts(with: [0xCE, 0xCE, 0xCE, 0xCE]) {
            self = .other { "is a store of the type JCEKS; \(Self.conversion($0, from: "JCEKS"))" }
        } else if PKCS12File.begins(bytes) {
            self = .pkcs12
        } else if PEMBlock.begins(in: bytes) {
            self = .pem
        } else if let bundle = PKCS7.certificates(in: bytes) {
            self = .certificates(bundle)
        } else if TLSCertificate(der: bytes) != nil {
            self = .certificates(DER.split(bytes))
        } else if bytes.first == 0x30 {
            self = .other {
                "is truncated, or a store of the type BCFKS; if it is one, \(Self.conversion($0, from: "BCFKS"))"
            }
        } else if bytes.isEmpty {
            self = .other { _ in "is empty" }
        } else {
            self = .other { _ in "is neither PEM, nor a Java key store, nor PKCS #12" }
        }
    }

    private static func conversion(_ path: String, from type: String) -> String {
        "convert it: keytool -importkeystore -srckeystore \(path) -srcstoretype \(type) "
            + "-destkeystore store.p12 -deststoretype PKCS12"
    }
}

extension StoreFile {
    fileprivate var wrongPassword: String {
        let advice =
            passwordPath.map { "check the password in \($0)" }
            ?? "set the password, or passwordPath if it has a backslash or outer spaces"
        return "has another password, or is damaged; \(advice)"
    }
}

extension JavaKeyStore.Failure {
    func problem(in store: StoreFile) -> String {
        switch self {
        case .mismatch: store.wrongPassword
        case .keyPassword:
            "has a key with a password of its own, with which Apache refuses every client too; give it the "
                + "store's: keytool -keypasswd -keystore \(store.path) -alias NAME"
        case .damaged: "is damaged"
        }
    }
}

extension PKCS12File.Failure {
    func problem(in store: StoreFile) -> String {
        switch self {
        case .mismatch: store.wrongPassword
        case .damaged: "is damaged, or its key and certificate do not belong together"
        case .unknownCipher:
            "is encrypted with an unsupported cipher or key derivation; export it again with AES, "
                + "and PBKDF2 with SHA-256"
        }
    }
}
