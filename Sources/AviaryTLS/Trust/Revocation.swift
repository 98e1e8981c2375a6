import AviaryWire
import SwiftASN1

/// An entry of a certificate revocation list.
struct Revocation: Hashable, Sendable {
    /// The serial number in hexadecimal, as in `IssuedCertificate.serialNumber`.
    let serial: String
    let issuer: String

    /// The form in which a server stores the entry.
    var line: String { "\(serial) \(issuer)" }

    init?(line: Substring) {
        let parts = line.split(separator: " ", maxSplits: 1)
        guard parts.count == 2, parts[0].allSatisfy({ $0.isHexDigit || $0 == ":" }) else {
            return nil
        }
        (serial, issuer) = (String(parts[0]), String(parts[1]))
    }

    /// The entry that would revoke this certificate.
    init(of certificate: TLSCertificate) {
        // The serial number follows an optional version.
        let fields = DER.elements(of: DER.elements(of: certificate.der[...]).first ?? [])
        self.init(serial: fields.first { $0.first == DER.integerTag }, certificate.shownIssuer)
    }

    /// - Parameter list: a valid list in DER.
    static func all(in list: [UInt8], issuer: String) -> [Revocation] {
        let fields = DER.elements(of: DER.elements(of: list[...]).first ?? [])
        // The revoked certificates are the third sequence, after the algorithm and the issuer.
        let entries = fields.filter { $0.first == DER.sequenceTag }.dropFirst(2).first ?? []
        return DER.elements(of: entries).map {
            Revocation(serial: DER.elements(of: $0).first, issuer)
        }
    }

    private init(serial integer: ArraySlice<UInt8>?, _ issuer: String) {
        let bytes = DER.content(of: integer ?? [])
        // Drop the leading zero byte that keeps the number positive.
        serial = Hexadecimal.withColons(
            bytes.count > 1 && bytes.first == 0 ? bytes.dropFirst() : bytes)
        self.issuer = String(issuer.map { $0.isNewline ? " " : $0 })
    }
}

/// Minimal DER parsing for revocation lists, because a long list exceeds the node limit of
/// `DER.parse`.
extension DER {
    fileprivate static let integerTag: UInt8 = 0x02
    fileprivate static let sequenceTag: UInt8 = 0x30

    fileprivate static func elements(of value: ArraySlice<UInt8>) -> [ArraySlice<UInt8>] {
        var elements: [ArraySlice<UInt8>] = []
        var rest = content(of: value)
        while !rest.isEmpty {
            let end = content(of: rest).endIndex
            elements.append(rest[..<end])
            rest = rest[end...]
        }
        return elements
    }

    /// The content of the first value.
    static func content(of bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        let first = Int(bytes.dropFirst().first ?? 0)
        let width = first < 0x80 ? 0 : min(first - 0x80, 4)
        let long = bytes.dropFirst(2).prefix(width).reduce(0) { $0 << 8 | Int($1) }
        return bytes.dropFirst(2 + width).prefix(first < 0x80 ? first : long)
    }
}
