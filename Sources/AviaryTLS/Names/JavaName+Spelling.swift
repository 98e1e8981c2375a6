import SwiftASN1

/// Reads a subject as people paste it from `openssl` or `keytool`.
extension JavaName {
    /// How `text(ofDER:)` prints the subject that is spelled this way; nil if the spelling does not
    /// tell. Subjects are compared as text, so any spelling but the printed one matches no certificate.
    package static func printedForm(of spelling: String) -> String? {
        var rest = Array(spelling.utf8)[...]
        var text = ""
        while true {
            var end = rest.startIndex
            while end < rest.endIndex, !",+".utf8.contains(rest[end]) {
                end += rest[end] == backslash ? 2 : 1
            }
            guard end <= rest.endIndex, let attribute = printedForm(ofAttribute: rest[..<end])
            else { return nil }

            text += attribute
            if end == rest.endIndex { return text }
            text.unicodeScalars.append(Unicode.Scalar(rest[end]))
            rest = rest[(end + 1)...]
        }
    }

    private static let backslash = UInt8(ascii: "\\")
    private static let space = UInt8(ascii: " ")
    private static let emailAddress: ASN1ObjectIdentifier = [1, 2, 840, 113_549, 1, 9, 1]

    private static func printedForm(ofAttribute attribute: ArraySlice<UInt8>) -> String? {
        guard let equals = attribute.firstIndex(of: UInt8(ascii: "=")),
            let type = type(named: attribute[..<equals].filter { $0 != space }),
            let der = encoded(attribute[(equals + 1)...].drop { $0 == space }, as: type),
            let value = try? DER.parse(der)
        else { return nil }
        return text(of: type, value)
    }

    private static func type(named bytes: [UInt8]) -> ASN1ObjectIdentifier? {
        let name = String(decoding: bytes, as: UTF8.self).uppercased()
        if ["EMAILADDRESS", "EMAIL"].contains(name) { return emailAddress }
        if let known = keywords.first(where: { $0.value == name }) { return known.key }

        // Larger numbers would overflow in the library.
        let numbers = name.split(separator: ".", omittingEmptySubsequences: false).map {
            UInt32($0)
        }
        if numbers.contains(nil) { return nil }
        return try? ASN1ObjectIdentifier(elements: numbers.compactMap { $0.map(UInt.init) })
    }

    /// The value in DER; nil if it is malformed, or its type of string would show and is unknown.
    private static func encoded(_ value: ArraySlice<UInt8>, as type: ASN1ObjectIdentifier)
        -> [UInt8]?
    {
        if value.first == UInt8(ascii: "#") {
            let digits = value.dropFirst()
            let bytes = stride(from: 0, to: digits.count, by: 2).compactMap {
                byte(at: digits.dropFirst($0))
            }
            return 2 * bytes.count == digits.count ? bytes : nil
        }
        guard type == emailAddress || keywords[type] != nil, let bytes = unescaped(value) else {
            return nil
        }

        var serializer = DER.Serializer()
        serializer.appendPrimitiveNode(identifier: type == emailAddress ? .ia5String : .utf8String)
        {
            $0 += bytes
        }
        return serializer.serializedBytes
    }

    /// Nil for quotes and semicolons, which other programs read as syntax.
    private static func unescaped(_ value: ArraySlice<UInt8>) -> [UInt8]? {
        var rest = value
        var bytes: [UInt8] = []
        while rest.contains(where: { $0 != space }), let next = rest.popFirst() {
            if "\";".utf8.contains(next) { return nil }
            if next != backslash {
                bytes.append(next)
            } else if let byte = byte(at: rest) {
                bytes.append(byte)
                rest = rest.dropFirst(2)
            } else if let escaped = rest.popFirst() {
                bytes.append(escaped)
            }
        }
        return bytes
    }

    /// The byte whose two hexadecimal digits begin the text.
    private static func byte(at text: ArraySlice<UInt8>) -> UInt8? {
        let digits = text.prefix(2).compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
        return digits.count == 2 ? UInt8(digits[0] << 4 | digits[1]) : nil
    }
}
