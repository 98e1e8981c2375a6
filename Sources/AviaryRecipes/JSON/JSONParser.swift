import AviaryClient

/// Parses one JSON document according to RFC 8259.
struct JSONParser {
    private let text: [UInt8]
    /// Whether to accept a byte-order mark and trailing commas, as `JSONDecoder` does.
    private let isLenient: Bool
    private var offset = 0
    private var depth = 0
    /// The maximum nesting depth, which prevents a stack overflow.
    private static let deepest = 256

    init(_ text: [UInt8], isLenient: Bool = false) {
        self.text = text
        self.isLenient = isLenient
        if isLenient { offset = text.withoutByteOrderMark.startIndex }
    }

    mutating func parseDocument() throws(JSONError) -> JSON {
        let value = try parseValue()
        skipSpace()
        guard offset == text.count else { throw error("nothing may follow the value") }
        return value
    }

    private func error(_ reason: String) -> JSONError { JSONError(offset: offset, reason: reason) }

    private var next: UInt8? { offset < text.count ? text[offset] : nil }

    private mutating func skipSpace() {
        while let byte = next, [0x20, 0x0a, 0x0d, 0x09].contains(byte) { offset += 1 }
    }

    /// Skips whitespace, and consumes the character if it comes next.
    private mutating func take(_ character: Unicode.Scalar) -> Bool {
        skipSpace()
        guard next == UInt8(ascii: character) else { return false }
        offset += 1
        return true
    }

    private mutating func parseValue() throws(JSONError) -> JSON {
        skipSpace()
        switch next {
        case UInt8(ascii: "{"):
            return .object(
                try parseNested { parser throws(JSONError) in
                    try parser.parseList(until: "}") { parser throws(JSONError) in
                        try parser.parseMember()
                    }
                })
        case UInt8(ascii: "["):
            return .array(
                try parseNested { parser throws(JSONError) in
                    try parser.parseList(until: "]") { parser throws(JSONError) in
                        try parser.parseValue()
                    }
                })
        case UInt8(ascii: "\""): return .string(try parseString())
        case UInt8(ascii: "t"): return try parse("true", as: .bool(true))
        case UInt8(ascii: "f"): return try parse("false", as: .bool(false))
        case UInt8(ascii: "n"): return try parse("null", as: .null)
        default: return .number(try parseNumber())
        }
    }

    private mutating func parseNested<Value>(
        _ parse: (inout JSONParser) throws(JSONError) -> Value
    ) throws(JSONError) -> Value {
        guard depth < Self.deepest else { throw error("the nesting is too deep") }
        depth += 1
        offset += 1
        defer { depth -= 1 }
        return try parse(&self)
    }

    private mutating func parseList<Element>(
        until end: Unicode.Scalar, _ parse: (inout JSONParser) throws(JSONError) -> Element
    ) throws(JSONError) -> [Element] {
        var elements: [Element] = []
        if take(end) { return elements }
        elements.append(try parse(&self))
        while take(",") {
            if isLenient, take(end) { return elements }
            elements.append(try parse(&self))
        }
        guard take(end) else { throw error("\"\(end)\" or a comma is missing") }
        return elements
    }

    private mutating func parseMember() throws(JSONError) -> JSON.Member {
        skipSpace()
        guard next == UInt8(ascii: "\"") else { throw error("a member needs a name") }
        let name = try parseString()
        guard take(":") else { throw error("a colon is missing") }
        return JSON.Member(name, try parseValue())
    }

    private mutating func parse(_ word: String, as value: JSON) throws(JSONError) -> JSON {
        guard text[offset...].starts(with: word.utf8) else { throw error("no such word") }
        offset += word.utf8.count
        return value
    }

    private mutating func parseNumber() throws(JSONError) -> String {
        let start = offset
        if next == UInt8(ascii: "-") { offset += 1 }
        let whole = try parseDigits()
        guard whole == 1 || text[offset - whole] != UInt8(ascii: "0") else {
            throw error("a number must not have leading zeros")
        }
        if next == UInt8(ascii: ".") {
            offset += 1
            _ = try parseDigits()
        }
        if next == UInt8(ascii: "e") || next == UInt8(ascii: "E") {
            offset += 1
            if next == UInt8(ascii: "+") || next == UInt8(ascii: "-") { offset += 1 }
            _ = try parseDigits()
        }
        return String(decoding: text[start..<offset], as: UTF8.self)
    }

    private mutating func parseDigits() throws(JSONError) -> Int {
        let count = text[offset...].prefix { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
            .count
        guard count > 0 else { throw error("a value or a digit is missing") }
        offset += count
        return count
    }

    /// Expects `offset` at the opening quote.
    private mutating func parseString() throws(JSONError) -> String {
        let start = offset
        offset += 1
        var bytes: [UInt8] = []
        while let byte = next {
            offset += 1
            switch byte {
            case UInt8(ascii: "\""):
                guard let string = String(validating: bytes, as: UTF8.self) else {
                    offset = start
                    throw error("the string is not UTF-8")
                }
                return string
            case UInt8(ascii: "\\"): bytes += String(try parseEscape()).utf8
            case 0..<0x20: throw error("a control character must be escaped")
            default: bytes.append(byte)
            }
        }
        throw error("the string is not terminated")
    }

    private mutating func parseEscape() throws(JSONError) -> Character {
        guard let byte = next else { throw error("the string is not terminated") }
        offset += 1
        switch byte {
        case UInt8(ascii: "b"): return "\u{8}"
        case UInt8(ascii: "t"): return "\t"
        case UInt8(ascii: "n"): return "\n"
        case UInt8(ascii: "f"): return "\u{c}"
        case UInt8(ascii: "r"): return "\r"
        case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"):
            return Character(Unicode.Scalar(byte))
        case UInt8(ascii: "u"): return try parseCode()
        default: throw error("no such escape")
        }
    }

    /// Parses a UTF-16 code unit or a surrogate pair.
    private mutating func parseCode() throws(JSONError) -> Character {
        var code = try parseHexadecimal()
        if (0xd800..<0xdc00).contains(code), text[offset...].starts(with: #"\u"#.utf8) {
            let start = offset
            offset += 2
            let low = try parseHexadecimal()
            if (0xdc00..<0xe000).contains(low) {
                code = 0x10000 + (code - 0xd800) << 10 + (low - 0xdc00)
            } else {
                offset = start
            }
        }
        // A lone surrogate becomes U+FFFD.
        return Character(Unicode.Scalar(code) ?? "\u{fffd}")
    }

    private mutating func parseHexadecimal() throws(JSONError) -> UInt32 {
        let digits = text[offset...].prefix(4)
        let isHexadecimal = digits.allSatisfy { Character(Unicode.Scalar($0)).isHexDigit }
        guard digits.count == 4, isHexadecimal,
            let code = UInt32(String(decoding: digits, as: UTF8.self), radix: 16)
        else { throw error("four digits must follow") }
        offset += 4
        return code
    }
}
