/// A JSON value that round-trips: numbers keep their digits, and object members keep their order.
public enum JSON: Hashable, Sendable {
    case null
    case bool(Bool)
    /// The number as text, because no Swift type holds all numbers that JSON allows.
    case number(String)
    case string(String)
    case array([JSON])
    case object([Member])

    /// A named value of an object.
    public struct Member: Hashable, Sendable {
        public var name: String
        public var value: JSON

        public init(_ name: String, _ value: JSON) {
            self.name = name
            self.value = value
        }
    }

    /// Parses UTF-8 text.
    public init(parsing text: [UInt8]) throws(JSONError) {
        var parser = JSONParser(text)
        self = try parser.parseDocument()
    }

    /// The UTF-8 text, without spaces, and escaped as Java's Jackson does it.
    public var text: [UInt8] {
        var text: [UInt8] = []
        write(to: &text)
        return text
    }

    /// The value of an object's member, or nil if there is none or this is not an object.
    public subscript(name: String) -> JSON? {
        guard case .object(let members) = self else { return nil }
        return members.last { $0.name == name }?.value
    }

    /// The string, or nil for any other value.
    public var string: String? {
        if case .string(let text) = self { text } else { nil }
    }

    /// The value as an integer; nil if it is not an integer or does not fit the type.
    public func integer<Integer: FixedWidthInteger>(
        as type: Integer.Type = Integer.self
    ) -> Integer? {
        guard case .number(let digits) = self else { return nil }
        return Integer(digits) ?? Double(digits).flatMap { Integer(exactly: $0) }
    }
}

extension JSON: ExpressibleByStringLiteral, ExpressibleByIntegerLiteral,
    ExpressibleByBooleanLiteral,
    ExpressibleByNilLiteral, ExpressibleByArrayLiteral, ExpressibleByDictionaryLiteral
{
    public init(stringLiteral value: String) { self = .string(value) }
    public init(integerLiteral value: Int64) { self = .number("\(value)") }
    public init(booleanLiteral value: Bool) { self = .bool(value) }
    public init(nilLiteral: ()) { self = .null }
    public init(arrayLiteral elements: JSON...) { self = .array(elements) }
    public init(dictionaryLiteral elements: (String, JSON)...) {
        self = .object(elements.map { Member($0.0, $0.1) })
    }
}

/// The position and cause of a JSON syntax error.
public struct JSONError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The position in bytes.
    public var offset: Int
    public var reason: String

    public var description: String { "invalid JSON at byte \(offset): \(reason)" }
}

extension JSON {
    private func write(to text: inout [UInt8]) {
        switch self {
        case .null: text += "null".utf8
        case .bool(let value): text += (value ? "true" : "false").utf8
        case .number(let digits): text += digits.utf8
        case .string(let string): Self.write(string, to: &text)
        case .array(let elements):
            Self.write(elements, to: &text, between: "[]") { element, text in
                element.write(to: &text)
            }
        case .object(let members):
            Self.write(members, to: &text, between: "{}") { member, text in
                Self.write(member.name, to: &text)
                text.append(UInt8(ascii: ":"))
                member.value.write(to: &text)
            }
        }
    }

    private static func write<Element>(
        _ elements: [Element], to text: inout [UInt8], between brackets: String,
        _ write: (Element, inout [UInt8]) -> Void
    ) {
        text += brackets.utf8.prefix(1)
        for (index, element) in elements.enumerated() {
            if index > 0 { text.append(UInt8(ascii: ",")) }
            write(element, &text)
        }
        text += brackets.utf8.suffix(1)
    }

    private static func write(_ string: String, to text: inout [UInt8]) {
        text.append(UInt8(ascii: "\""))
        for byte in string.utf8 {
            switch byte {
            case UInt8(ascii: "\""): text += #"\""#.utf8
            case UInt8(ascii: "\\"): text += #"\\"#.utf8
            case 0x08: text += #"\b"#.utf8
            case 0x09: text += #"\t"#.utf8
            case 0x0a: text += #"\n"#.utf8
            case 0x0c: text += #"\f"#.utf8
            case 0x0d: text += #"\r"#.utf8
            case 0..<0x20:
                let digits = String(byte, radix: 16, uppercase: true)
                text += (#"\u00"# + (byte < 0x10 ? "0" : "") + digits).utf8
            default: text.append(byte)
            }
        }
        text.append(UInt8(ascii: "\""))
    }
}
