import AviaryWire
import SwiftASN1

/// A certificate's subject in Java's format, which is the form stored in ACLs.
///
/// Source: X500Principal.getName, Java 17 and 25: RFC 2253 with Java's deviations.
package enum JavaName {
    /// The most specific common name.
    static func commonName(ofDER bytes: [UInt8]) -> String? {
        let attributes = ((try? DER.parse(bytes))?.children ?? []).flatMap(\.children).map(
            \.children)
        return attributes.last { $0.first?.objectIdentifier == .NameAttributes.commonName }?.last
            .flatMap(string)
    }

    /// Formats a DER-encoded name; empty if it is malformed.
    static func text(ofDER bytes: [UInt8]) -> String {
        guard let name = try? DER.parse(bytes) else { return "" }
        return name.children.reversed().map { part in
            part.children.map { text(ofAttribute: $0) }.joined(separator: "+")
        }.joined(separator: ",")
    }

    private static func text(ofAttribute attribute: ASN1Node) -> String {
        let parts = attribute.children
        guard parts.count == 2, let type = parts[0].objectIdentifier else { return "" }
        return text(of: type, parts[1])
    }

    static func text(of type: ASN1ObjectIdentifier, _ value: ASN1Node) -> String {
        let keyword = keywords[type]
        if let keyword, let text = string(value) { return "\(keyword)=\(escaped(text))" }
        return "\(keyword ?? "\(type)")=#\(Hexadecimal.encode(value.encodedBytes))"
    }

    /// Decodes an ASN.1 string. Returns nil for string types that Java prints in hexadecimal.
    private static func string(_ value: ASN1Node) -> String? {
        let bytes = value.value
        return switch value.identifier {
        case .utf8String, .printableString, .ia5String, .generalString:
            String(decoding: bytes, as: UTF8.self)
        case .teletexString: String(String.UnicodeScalarView(bytes.map { Unicode.Scalar($0) }))
        case .bmpString:
            String(
                decoding: stride(from: bytes.startIndex, to: bytes.endIndex - 1, by: 2).map {
                    UInt16(bytes[$0]) << 8 | UInt16(bytes[$0 + 1])
                }, as: UTF16.self)
        default: nil
        }
    }

    /// Escapes an attribute value. Iterates over Unicode scalars, because a space followed by a
    /// combining mark forms a single `Character`.
    private static func escaped(_ value: String) -> String {
        let scalars = Array(value.unicodeScalars)
        let isBlank = { (scalar: Unicode.Scalar) in scalar == " " || scalar == "\r" }
        let start = scalars.firstIndex { !isBlank($0) } ?? scalars.count
        let end = scalars.lastIndex { !isBlank($0) } ?? -1
        var text = String.UnicodeScalarView()
        for (index, scalar) in scalars.enumerated() {
            if scalar == "\0" {
                text.append(contentsOf: "\\00".unicodeScalars)
                continue
            }
            let isAtEnd = isBlank(scalar) && (index < start || index > end)
            if isAtEnd || special.contains(scalar) { text.append("\\") }
            text.append(scalar)
        }
        return String(text)
    }

    private static let special = Array(",=+<>#;\"\\".unicodeScalars)

    static let keywords: [ASN1ObjectIdentifier: String] = [
        .NameAttributes.commonName: "CN", .NameAttributes.countryName: "C",
        .NameAttributes.localityName: "L", .NameAttributes.stateOrProvinceName: "ST",
        .NameAttributes.organizationName: "O", .NameAttributes.organizationalUnitName: "OU",
        [2, 5, 4, 9]: "STREET", .NameAttributes.domainComponent: "DC",
        [0, 9, 2342, 19_200_300, 100, 1, 1]: "UID",
    ]
}
