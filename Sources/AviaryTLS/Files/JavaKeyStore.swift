import AviaryDigests

/// A key store in Java's own format, JKS.
///
/// Source: sun.security.provider.JavaKeyStore and KeyProtector, Java 17.
struct JavaKeyStore {
    enum Failure: Error {
        /// Wrong password or corrupt file; the two are indistinguishable.
        case mismatch
        /// A key has a password that differs from the store's password.
        case keyPassword
        case damaged
    }

    struct ProtectedKey {
        let certificates: [[UInt8]]
        private let protected: ArraySlice<UInt8>
        private let secret: [UInt8]

        fileprivate init(
            _ protected: ArraySlice<UInt8>, _ certificates: [[UInt8]], _ secret: [UInt8]
        ) {
            self.protected = protected
            self.certificates = certificates
            self.secret = secret
        }

        /// Decrypts the PKCS #8 key. It is XORed with a SHA-1 keystream derived from the password
        /// and a salt.
        func open() throws(Failure) -> [UInt8] {
            let length = JavaKeyStore.digestLength
            guard let octets = EncryptedKey.octets(of: protected), octets.count >= 2 * length
            else { throw .damaged }
            var block = Array(octets.prefix(length))
            var rest = octets.dropFirst(length).dropLast(length)
            var key: [UInt8] = []
            key.reserveCapacity(rest.count)
            while !rest.isEmpty {
                block = Digests.sha1(secret + block)
                key += zip(rest, block).lazy.map { $0 ^ $1 }
                rest = rest.dropFirst(length)
            }
            guard Digests.sha1(secret + key) == Array(octets.suffix(length)) else {
                throw .keyPassword
            }
            return key
        }
    }

    private(set) var keys: [ProtectedKey] = []
    /// Certificates that the store trusts.
    private(set) var trusted: [[UInt8]] = []

    private static let magic: [UInt8] = [0xFE, 0xED, 0xFE, 0xED]
    private static let salt = Array("Mighty Aphrodite".utf8)
    fileprivate static let digestLength = 20

    static func begins(_ bytes: [UInt8]) -> Bool { bytes.starts(with: magic) }

    /// - Parameter password: nil skips the integrity check, as in Java; certificates are not encrypted.
    init(_ bytes: [UInt8], password: String?) throws(Failure) {
        let secret = (password ?? "").utf16.flatMap {
            [UInt8($0 >> 8), UInt8(truncatingIfNeeded: $0)]
        }
        guard bytes.count >= Self.magic.count + Self.digestLength else { throw .damaged }
        let content = bytes.dropLast(Self.digestLength)
        guard
            password == nil
                || Digests.sha1(secret + Self.salt + content)
                    == Array(bytes.suffix(Self.digestLength))
        else {
            throw .mismatch
        }
        var reader = Reader(rest: content.dropFirst(Self.magic.count))
        let version = try reader.integer()
        guard version == 1 || version == 2 else { throw .damaged }
        for _ in 0..<(try reader.integer()) {
            let kind = try reader.integer()
            _ = try reader.take(Int(try reader.short()))
            _ = try reader.take(MemoryLayout<Int64>.size)
            switch kind {
            case 1:
                let protected = try reader.take(Int(try reader.integer()))
                var certificates: [[UInt8]] = []
                for _ in 0..<(try reader.integer()) {
                    certificates.append(try reader.certificate(ofVersion: version))
                }
                keys.append(ProtectedKey(protected, certificates, secret))
            case 2: trusted.append(try reader.certificate(ofVersion: version))
            default: throw .damaged
            }
        }
    }

    /// A bounds-checked reader.
    private struct Reader {
        var rest: ArraySlice<UInt8>

        mutating func take(_ count: Int) throws(Failure) -> ArraySlice<UInt8> {
            guard count >= 0, count <= rest.count else { throw .damaged }
            defer { rest = rest.dropFirst(count) }
            return rest.prefix(count)
        }

        mutating func short() throws(Failure) -> UInt16 {
            try take(2).reduce(0) { $0 << 8 | UInt16($1) }
        }

        mutating func integer() throws(Failure) -> UInt32 {
            try take(4).reduce(0) { $0 << 8 | UInt32($1) }
        }

        mutating func certificate(ofVersion version: UInt32) throws(Failure) -> [UInt8] {
            if version > 1 { _ = try take(Int(try short())) }
            return Array(try take(Int(try integer())))
        }
    }
}
