import AviaryWire

/// The values that both sides of SASL DIGEST-MD5 compute from the password (RFC 2831, section
/// 2.1.2.1), for the first use of a nonce and `qop=auth`.
package struct DigestMD5Proof {
    private let prefix: [UInt8]
    private let uri: String

    package init(
        user: [UInt8], password: [UInt8], realm: [UInt8], nonce: [UInt8], clientNonce: [UInt8],
        authorizationID: [UInt8]?, uri: String
    ) {
        let secret = Digests.md5(Self.joined([Self.latin1(user), realm, Self.latin1(password)]))
        let key = Self.hash([secret, nonce, clientNonce] + (authorizationID.map { [$0] } ?? []))
        prefix = Self.joined([key, nonce, Array("00000001".utf8), clientNonce, Array("auth".utf8)])
        self.uri = uri
    }

    package var ofClient: [UInt8] {
        Self.hash([prefix, Self.hash([Array("AUTHENTICATE:\(uri)".utf8)])])
    }
    package var ofServer: [UInt8] { Self.hash([prefix, Self.hash([Array(":\(uri)".utf8)])]) }

    private static func joined(_ parts: [[UInt8]]) -> [UInt8] {
        Array(parts.joined(separator: ":".utf8))
    }
    private static func hash(_ parts: [[UInt8]]) -> [UInt8] {
        Hexadecimal.encode(Digests.md5(joined(parts))).bytes
    }

    /// Text whose characters are all in ISO 8859-1 is hashed in that encoding.
    private static func latin1(_ utf8: [UInt8]) -> [UInt8] {
        let scalars = String(decoding: utf8, as: UTF8.self).unicodeScalars
        return scalars.allSatisfy { $0.value < 256 } ? scalars.map { UInt8($0.value) } : utf8
    }
}
