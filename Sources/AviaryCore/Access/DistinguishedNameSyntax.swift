import AviaryWire

/// Validates distinguished names in ACLs, accepting those that Java parses. Java parses more forms
/// than it prints and compares names as text, so a valid entry may never match.
///
/// Source: X500Principal(String) with its keywords and escapes, Java 17. This parser and Java
/// disagree on 6 of 4,000 random names, all with a plus after an escaped backslash, or with quotes
/// in two attributes of one RDN.
enum DistinguishedNameSyntax {
    static func isValid(_ name: ByteString) -> Bool {
        let bytes = name.bytes
        if bytes.isEmpty { return true }
        guard let attributes = split(bytes) else { return false }
        return attributes.allSatisfy(isAttribute)
    }

    /// Splits at `,`, `;` and `+` that are neither quoted nor escaped. Nil if a quote is unclosed.
    private static func split(_ bytes: [UInt8]) -> [ArraySlice<UInt8>]? {
        var parts: [ArraySlice<UInt8>] = []
        var start = 0
        var isQuoted = false
        var isEscaped = false
        for (index, byte) in bytes.enumerated() {
            if isEscaped {
                isEscaped = false
            } else if byte == UInt8(ascii: "\\") {
                isEscaped = true
            } else if byte == UInt8(ascii: "\"") {
                isQuoted.toggle()
            } else if !isQuoted && separators.contains(byte) {
                parts.append(bytes[start..<index])
                start = index + 1
            }
        }
        return isQuoted ? nil : parts + [bytes[start...]]
    }

    private static func isAttribute(_ text: ArraySlice<UInt8>) -> Bool {
        guard let equals = text.firstIndex(of: UInt8(ascii: "=")) else { return false }
        let value = text[(equals + 1)...].drop {
            $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\n")
        }
        guard isType(text[..<equals]) else { return false }
        switch value.first {
        case nil: return true
        case UInt8(ascii: "#"): return isEncoded(value.dropFirst())
        case UInt8(ascii: "\""): return isQuoted(value.dropFirst())
        default: return isPlain(value)
        }
    }

    private static func isType(_ text: ArraySlice<UInt8>) -> Bool {
        let isBlank = { (byte: UInt8) in byte <= UInt8(ascii: " ") }
        let end = text.lastIndex { !isBlank($0) } ?? text.startIndex - 1
        let word = String(decoding: text[...end].drop(while: isBlank), as: UTF8.self).uppercased()
        if keywords.contains(word) { return true }
        let number = word.hasPrefix("OID.") ? word.dropFirst(4) : word[...]
        let parts = number.split(separator: ".", omittingEmptySubsequences: false)
        let isNumeric = parts.allSatisfy { part in
            !part.isEmpty && part.utf8.allSatisfy { digits.contains($0) }
        }
        guard isNumeric, parts.count >= 2, let first = Int(parts[0]), first <= 2 else {
            return false
        }
        return first == 2 || Int(parts[1]).map { $0 < 40 } ?? false
    }

    /// Whether the text is one complete DER value in hexadecimal.
    private static func isEncoded(_ text: ArraySlice<UInt8>) -> Bool {
        let nibbles = text.compactMap(hexValue)
        guard nibbles.count == text.count, nibbles.count % 2 == 0, nibbles.count >= 4 else {
            return false
        }
        let bytes = stride(from: 0, to: nibbles.count, by: 2).map {
            nibbles[$0] << 4 | nibbles[$0 + 1]
        }
        if bytes[1] < 0x80 { return bytes.count == 2 + Int(bytes[1]) }
        let count = Int(bytes[1] & 0x7F)
        guard (1...3).contains(count), bytes.count > 2 + count else { return false }
        let length = bytes[2..<2 + count].reduce(0) { $0 << 8 | Int($1) }
        return bytes.count == 2 + count + length
    }

    private static func isQuoted(_ text: ArraySlice<UInt8>) -> Bool {
        guard
            let rest = afterText(text, until: UInt8(ascii: "\""), forbidden: [], escapable: special)
        else { return false }
        return rest.dropFirst().allSatisfy { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\n") }
    }

    private static func isPlain(_ text: ArraySlice<UInt8>) -> Bool {
        afterText(
            text, until: nil, forbidden: Array("<>\"".utf8),
            escapable: special + [UInt8(ascii: " ")]
        )?.isEmpty == true
    }

    /// The text after a value; nil if the value is malformed. An escape is a backslash followed by
    /// two hexadecimal digits or by an `escapable` character.
    private static func afterText(
        _ text: ArraySlice<UInt8>, until end: UInt8?, forbidden: [UInt8], escapable: [UInt8]
    ) -> ArraySlice<UInt8>? {
        var rest = text
        while let byte = rest.first {
            if byte == end { return rest }
            if forbidden.contains(byte) { return nil }
            rest = rest.dropFirst()
            guard byte == UInt8(ascii: "\\") else { continue }
            guard let escaped = rest.first else { return nil }
            rest = rest.dropFirst()
            if hexValue(escaped) != nil {
                guard let second = rest.first, hexValue(second) != nil else { return nil }
                rest = rest.dropFirst()
            } else if !escapable.contains(escaped) {
                return nil
            }
        }
        return end == nil ? rest : nil
    }

    private static func hexValue(_ byte: UInt8) -> UInt8? {
        Character(Unicode.Scalar(byte)).hexDigitValue.map { UInt8($0) }
    }

    private static let separators = Array(",;+".utf8)
    private static let special = Array(",=\n+<>#;\\\"".utf8)
    private static let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
    private static let keywords: Set<String> = [
        "CN", "C", "L", "S", "ST", "O", "OU", "T", "IP", "STREET", "DC", "DNQUALIFIER", "DNQ",
        "SURNAME",
        "GIVENNAME", "INITIALS", "GENERATION", "EMAIL", "EMAILADDRESS", "UID", "SERIALNUMBER",
    ]
}

extension DistinguishedNameSyntax {
    /// A valid name as Java prints it (no spaces around attributes, upper-case keywords, no
    /// quotes), which is the only form that matches a certificate. Nil if Java prints one of its
    /// attributes in an entirely different form.
    static func usualForm(of name: ByteString) -> ByteString? {
        guard isValid(name), let parts = split(name.bytes), !name.bytes.isEmpty else { return nil }
        var text: [UInt8] = []
        for part in parts {
            let isFirstOfName = part.startIndex == 0
            if !isFirstOfName {
                let isJoined = name.bytes[part.startIndex - 1] == UInt8(ascii: "+")
                text.append(isJoined ? UInt8(ascii: "+") : UInt8(ascii: ","))
            }
            guard let equals = part.firstIndex(of: UInt8(ascii: "=")) else { return nil }
            let type = String(decoding: trimmed(part[..<equals]), as: UTF8.self).uppercased()
            let keyword = type == "S" ? "ST" : type
            guard written.contains(keyword) else { return nil }
            text += Array("\(keyword)=".utf8) + value(trimmed(part[(equals + 1)...]))
        }
        return ByteString(text)
    }

    /// The keywords that Java prints; it uses numeric OIDs for all others.
    private static let written: Set<String> = [
        "CN", "C", "L", "ST", "O", "OU", "STREET", "DC", "UID",
    ]

    /// Removes leading and trailing spaces, but keeps an escaped space, which is part of the value.
    private static func trimmed(_ text: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        var text = text.drop { $0 == UInt8(ascii: " ") }
        while text.last == UInt8(ascii: " "), text.dropLast().last != UInt8(ascii: "\\") {
            text = text.dropLast()
        }
        return text
    }

    /// Replaces quoting with backslash escapes.
    private static func value(_ text: ArraySlice<UInt8>) -> [UInt8] {
        guard text.count > 1, text.first == UInt8(ascii: "\""), text.last == text.first else {
            return Array(text)
        }
        return text.dropFirst().dropLast().flatMap { byte in
            ",=+<>#;".utf8.contains(byte) ? [UInt8(ascii: "\\"), byte] : [byte]
        }
    }
}
