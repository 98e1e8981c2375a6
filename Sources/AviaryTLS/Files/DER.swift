package import SwiftASN1

/// Helpers for extracting a few fields from an ASN.1 structure.
extension ASN1Node {
    /// The child nodes; empty for a primitive node.
    package var children: [ASN1Node] {
        guard case .constructed(let nodes) = content else { return [] }
        return Array(nodes)
    }

    /// The content bytes; empty for a constructed node.
    var value: ArraySlice<UInt8> {
        guard case .primitive(let bytes) = content else { return [] }
        return bytes
    }

    /// The bytes of an octet string, which BER may split into several pieces.
    var octets: [UInt8] {
        if case .primitive(let bytes) = content { return Array(bytes) }
        return children.flatMap(\.octets)
    }

    var objectIdentifier: ASN1ObjectIdentifier? { try? ASN1ObjectIdentifier(derEncoded: self) }

    func isTagged(_ number: UInt) -> Bool {
        identifier.tagClass == .contextSpecific && identifier.tagNumber == number
    }
}

/// EncryptedPrivateKeyInfo: an algorithm identifier and the encrypted key.
enum EncryptedKey {
    static func octets(of bytes: ArraySlice<UInt8>) -> [UInt8]? {
        guard let parts = try? DER.parse(bytes).children, parts.count == 2 else { return nil }
        return parts[1].octets
    }
}

/// A `.p7b` file: signed data that has only certificates (RFC 2315, section 9.1).
enum PKCS7 {
    static func certificates(in bytes: [UInt8]) -> [[UInt8]]? {
        guard let parts = try? BER.parse(bytes).children,
            parts.first?.objectIdentifier == .signedData
        else { return nil }
        let list = parts.last?.children.first?.children.first { $0.isTagged(0) }
        return list?.children.map { Array($0.encodedBytes) }
    }
}

extension DER {
    /// Splits concatenated DER values. Trailing garbage becomes one more value, which fails to
    /// parse.
    static func split(_ bytes: [UInt8]) -> [[UInt8]] {
        var values: [[UInt8]] = []
        var rest = bytes[...]
        repeat {
            let count =
                rest.first == 0x30 ? content(of: rest).endIndex - rest.startIndex : rest.count
            values.append(Array(rest.prefix(count)))
            rest = rest.dropFirst(count).drop { $0 == 0x0A || $0 == 0x0D }
        } while !rest.isEmpty
        return values
    }
}
