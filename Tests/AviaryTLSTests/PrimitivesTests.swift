import AviaryWire
import Testing

@testable import AviaryTLS

/// The key stores among the fixtures use only some of these algorithms.
@Suite(.unit)
struct PrimitivesTests {
    /// The first 16 bytes of the second test case of RFC 2202 and RFC 4231.
    @Test(arguments: [
        (HashFunction.sha1, "effcdf6ae5eb2fa2d27416d5f184df9c"),
        (.sha256, "5bdcc146bf60754e6a042426089575c7"),
        (.sha384, "af45d2e376484031617f78d2b58a6b1b"),
        (.sha512, "164b7a7bfcf819e2e395fbe73b56e0a3"),
    ])
    func `an HMAC matches its test vector`(hash: HashFunction, expected: String) {
        let code = hash.hmac(
            of: Array("what do ya want for nothing?".utf8), key: Array("Jefe".utf8))
        #expect(Hexadecimal.encode(code.prefix(16)).description == expected)
    }

    /// From RFC 6070 for SHA-1, and from OpenSSL for the others.
    @Test(arguments: [
        (HashFunction.sha1, "4b007901b765489abead49d926f721d065a429c1"),
        (.sha256, "c5e478d59288c841aa530db6845c4c8d962893a0"),
        (.sha384, "559726be38db125bc85ed7895f6e3cf574c7a01c"),
        (.sha512, "d197b1b33db0143e018b12f3d1d1479e6cdebdcc"),
    ])
    func `PBKDF2 matches its test vector`(hash: HashFunction, expected: String) {
        let key = hash.pbkdf2(
            count: 20, password: Array("password".utf8), salt: Array("salt".utf8), rounds: 4096)
        #expect(Hexadecimal.encode(key).description == expected)
    }

    /// Encrypted by OpenSSL, with a key and a vector of the bytes 0, 1, 2 and so on.
    private static let ciphertexts = [
        (BlockCipher.aes128, "419b4766a473c40447f4662952235b92"),
        (.aes192, "323c011c3fd2b54516b487f2b9eee233"),
        (.aes256, "21d5e8b916439a0b755bd51bc2d498ff"),
    ]

    @Test(arguments: ciphertexts)
    func `AES decrypts and removes the padding`(cipher: BlockCipher, text: String) {
        #expect(decrypt(bytes(text), with: cipher) == Array("a key".utf8))
    }

    @Test(arguments: ciphertexts)
    func `a truncated ciphertext or a vector of the wrong size is refused`(
        cipher: BlockCipher, text: String
    ) {
        #expect(decrypt([], with: cipher) == nil)
        #expect(decrypt(bytes(text).dropLast(), with: cipher) == nil)
        for length: UInt8 in [0, 15, 17] {
            #expect(decrypt(bytes(text), with: cipher, vectorLength: length) == nil)
        }
    }

    private func decrypt(
        _ bytes: [UInt8], with cipher: BlockCipher, vectorLength: UInt8 = 16
    ) -> [UInt8]? {
        cipher.decrypt(
            bytes, key: Array(0..<UInt8(cipher.keyLength)),
            initializationVector: Array(0..<vectorLength))
    }

    private func bytes(_ hexadecimal: String) -> [UInt8] {
        let digits = hexadecimal.compactMap(\.hexDigitValue)
        return stride(from: 0, to: digits.count, by: 2).map {
            UInt8(digits[$0] * 16 + digits[$0 + 1])
        }
    }
}
