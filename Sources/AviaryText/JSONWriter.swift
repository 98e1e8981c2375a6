import AviaryWire

/// Writes one JSON value, with members in the order in which they are added.
///
/// 64-bit ids are written as hexadecimal strings, because many JSON parsers keep only 53 bits.
package struct JSONWriter: Sendable {
    package enum Layout: Sendable {
        case oneLine
        /// The layout of Apache's admin server.
        case indented
    }

    package private(set) var bytes: [UInt8] = []
    private let layout: Layout
    private var needsComma = false
    private var hasKey = false
    /// The nesting depth of objects; arrays are not indented.
    private var depth = 0

    package init(_ layout: Layout = .oneLine) { self.layout = layout }

    package mutating func beginObject(_ key: StaticString? = nil) {
        add(key, literal: "{")
        needsComma = false
        depth += 1
    }

    package mutating func endObject() {
        depth -= 1
        space(breaksLine: needsComma)
        bytes.append(UInt8(ascii: "}"))
        needsComma = true
    }

    package mutating func beginArray(_ key: StaticString? = nil) {
        add(key, literal: "[")
        needsComma = false
    }

    package mutating func endArray() {
        space()
        bytes.append(UInt8(ascii: "]"))
        needsComma = true
    }

    /// Ends a value of JSON Lines, after which another may be written.
    package mutating func endLine() {
        bytes.append(UInt8(ascii: "\n"))
        needsComma = false
    }

    /// Adds bytes between two lines.
    package mutating func add(verbatim other: some Sequence<UInt8>) { bytes += other }

    /// Adds a string whose bytes need no escapes.
    mutating func add(_ key: StaticString, unescaped text: [UInt8]) {
        begin(key)
        bytes.append(UInt8(ascii: "\""))
        bytes += text
        bytes.append(UInt8(ascii: "\""))
    }

    /// Names the next value.
    package mutating func add(key: String) {
        beginKey()
        addString(key)
        endKey()
    }

    private mutating func beginKey() {
        if needsComma { bytes.append(UInt8(ascii: ",")) }
        space(breaksLine: true)
    }

    private mutating func endKey() {
        if layout == .indented { bytes += " : ".utf8 } else { bytes.append(UInt8(ascii: ":")) }
        hasKey = true
    }

    /// Adds text that is JSON already.
    package mutating func add(_ key: StaticString? = nil, literal: String) {
        begin(key)
        bytes += literal.utf8
    }

    package mutating func add(_ key: StaticString? = nil, _ text: String) {
        begin(key)
        addString(text)
    }

    /// Adds a zxid, a session id or a digest as a hexadecimal string.
    package mutating func add(_ key: StaticString? = nil, hexadecimal value: UInt64) {
        begin(key)
        bytes += "\"0x".utf8
        let digitCount = max(1, 16 - value.leadingZeroBitCount / 4)
        Hexadecimal.append(value, digitCount: digitCount, to: &bytes)
        bytes.append(UInt8(ascii: "\""))
    }

    package mutating func add(_ key: StaticString? = nil, _ number: some BinaryInteger) {
        add(key, literal: String(number))
    }

    package mutating func add(name: String, _ number: some BinaryInteger) {
        add(key: name)
        add(nil, number)
    }

    package mutating func add(_ key: StaticString? = nil, _ value: Bool) {
        add(key, literal: "\(value)")
    }

    package mutating func addNull(_ key: StaticString? = nil) { add(key, literal: "null") }

    package mutating func add(_ key: StaticString? = nil, _ texts: [String]) {
        beginArray(key)
        for text in texts { add(nil, text) }
        endArray()
    }

    private mutating func begin(_ key: StaticString?) {
        if let key {
            // A literal key needs no escapes.
            beginKey()
            bytes.append(UInt8(ascii: "\""))
            key.withUTF8Buffer { unsafe bytes.append(contentsOf: $0) }
            bytes.append(UInt8(ascii: "\""))
            endKey()
        }
        if !hasKey && !bytes.isEmpty {
            if needsComma { bytes.append(UInt8(ascii: ",")) }
            space()
        }
        (needsComma, hasKey) = (true, false)
    }

    private mutating func space(breaksLine: Bool = false) {
        guard layout == .indented else { return }
        bytes += (breaksLine ? "\n" + "".padding(to: 2 * depth) : " ").utf8
    }

    private mutating func addString(_ text: String) {
        bytes.append(UInt8(ascii: "\""))
        defer { bytes.append(UInt8(ascii: "\"")) }
        let isPlain = text.utf8.allSatisfy {
            $0 >= 0x20 && $0 != 0x7f && $0 != UInt8(ascii: "\"") && $0 != UInt8(ascii: "\\")
        }
        if isPlain {
            bytes += text.utf8
            return
        }
        for byte in text.utf8 {
            switch byte {
            case UInt8(ascii: "\""), UInt8(ascii: "\\"):
                bytes.append(UInt8(ascii: "\\"))
                bytes.append(byte)
            case 9 where layout == .indented: bytes += "\\t".utf8
            case 10 where layout == .indented: bytes += "\\n".utf8
            case 13 where layout == .indented: bytes += "\\r".utf8
            case 0..<0x20, 0x7f:
                bytes.append(contentsOf: "\\u00".utf8)
                bytes.append(contentsOf: Hexadecimal.encode([byte]).bytes)
            default: bytes.append(byte)
            }
        }
    }
}
