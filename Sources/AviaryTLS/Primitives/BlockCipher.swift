import CCertificates

/// A cipher of BoringSSL with which key stores are encrypted, in CBC mode.
enum BlockCipher: Sendable {
    case rc2With40Bits
    case tripleDES
    case aes128
    case aes192
    case aes256

    /// In bytes.
    var keyLength: Int { aviary_cipher_key_length(identifier) }
    /// In bytes; also the size of the initialization vector.
    var blockLength: Int { aviary_cipher_block_length(identifier) }

    /// Returns the plaintext without its padding, or nil if the key is wrong or the input is corrupt.
    func decrypt(_ bytes: [UInt8], key: [UInt8], initializationVector: [UInt8]) -> [UInt8]? {
        precondition(key.count == keyLength)
        // The vector may come from the file, and BoringSSL reads a whole block of it.
        guard initializationVector.count == blockLength else { return nil }

        var plain = [UInt8](repeating: 0, count: bytes.count + blockLength)
        let count = unsafe aviary_decrypt(
            identifier, key, initializationVector, bytes, bytes.count, &plain)
        return count < 0 ? nil : Array(plain.prefix(count))
    }

    private var identifier: aviary_cipher {
        switch self {
        case .rc2With40Bits: AVIARY_RC2_40
        case .tripleDES: AVIARY_TRIPLE_DES
        case .aes128: AVIARY_AES_128
        case .aes192: AVIARY_AES_192
        case .aes256: AVIARY_AES_256
        }
    }
}
