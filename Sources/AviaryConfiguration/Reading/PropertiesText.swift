/// The syntax of Java's properties files, which `zoo.cfg` uses.
///
/// Comments begin with `#` or `!`; a key ends at the first `=`, `:` or blank; a backslash at the
/// end of a line continues it; `\t`, `\n`, `\r`, `\f` and `\uXXXX` are escapes, and a backslash
/// before anything else is dropped. Source: `java.util.Properties.load`, Java 17.
///
/// Deviation: Java reads each byte as a Latin-1 character; here the text is already decoded.
package enum PropertiesText {
    package struct Entry: Hashable, Sendable {
        package var key: String
        package var value: String
        /// The one-based line on which the entry starts.
        package var line: Int
        /// The name of the entry's source, if it is not the file being read.
        package var source: String?
    }

    struct SyntaxError: Error, Hashable {
        var line: Int
        var reason: String
    }

    /// All entries in order, including duplicates.
    static func entries(of text: String) throws(SyntaxError) -> [Entry] {
        var entries: [Entry] = []
        for result in results(of: text) { entries.append(try result.get()) }
        return entries
    }

    /// Like `entries(of:)`, but goes on after an error.
    static func results(of text: String) -> [Result<Entry, SyntaxError>] {
        logicalLines(of: text).map { line in
            var reader = EntryReader(units: line.units, line: line.number)
            return Result { () throws(SyntaxError) in try reader.entry() }
        }
    }

    /// The text without some of its entries; comments and all other entries stay as they are.
    package static func text(_ text: String, without isLeftOut: (String) -> Bool) -> String {
        rewriting(text) { key, lines in key.map(isLeftOut) == true ? "" : lines }
    }

    /// - Parameter rewrite: receives each entry's key and lines, and every other line with a nil
    ///   key.
    package static func rewriting(_ text: String, _ rewrite: (String?, String) -> String) -> String
    {
        let units = Array(text.utf16)
        let starts = naturalLines(of: units).map(\.startIndex) + [units.count]
        let entries = Dictionary(
            uniqueKeysWithValues: logicalLines(of: text).map { ($0.number - 1, $0) })
        var result = ""
        var index = 0
        while index < starts.count - 1 {
            let end = index + (entries[index]?.count ?? 1)
            var reader = entries[index].map { EntryReader(units: $0.units, line: $0.number) }
            let lines = String(decoding: units[starts[index]..<starts[end]], as: UTF16.self)
            result += rewrite((try? reader?.entry())?.key.trimmed, lines)
            index = end
        }
        return result
    }

    private struct LogicalLine {
        var units: [UInt16] = []
        var number: Int
        /// The number of physical lines that this logical line spans.
        var count = 0
    }

    /// The text without comments and blank lines, and with continued lines joined.
    ///
    /// A comment or blank line that follows a continued line is part of that line.
    private static func logicalLines(of text: String) -> [LogicalLine] {
        var finished: [LogicalLine] = []
        var continued: LogicalLine?
        for (index, natural) in naturalLines(of: Array(text.utf16)).enumerated() {
            let content = natural.drop(while: Unit.isBlank)
            if continued == nil && (content.isEmpty || Unit.isCommentMark(content.first)) {
                continue
            }
            let backslashes = content.reversed().prefix { $0 == Unit.backslash }.count
            let goesOn = !backslashes.isMultiple(of: 2)
            var line = continued ?? LogicalLine(number: index + 1)
            line.units += goesOn ? content.dropLast() : content
            line.count += 1
            continued = goesOn ? line : nil
            if !goesOn { finished.append(line) }
        }
        if let continued { finished.append(continued) }
        return finished.filter { !$0.units.isEmpty }
    }

    /// Splits the text at `\n`, `\r` or `\r\n`.
    private static func naturalLines(of units: [UInt16]) -> [ArraySlice<UInt16>] {
        var lines: [ArraySlice<UInt16>] = []
        var start = 0
        for index in units.indices {
            guard units[index] == Unit.newline || units[index] == Unit.carriageReturn else {
                continue
            }
            let endsPair =
                units[index] == Unit.newline && index > 0
                && units[index - 1] == Unit.carriageReturn
            if !endsPair { lines.append(units[start..<index]) }
            start = index + 1
        }
        lines.append(units[start...])
        return lines
    }
}

/// Parses one logical line.
private struct EntryReader {
    let units: [UInt16]
    let line: Int
    private var position = 0

    init(units: [UInt16], line: Int) {
        self.units = units
        self.line = line
    }

    mutating func entry() throws(PropertiesText.SyntaxError) -> PropertiesText.Entry {
        let key = try decoded { Unit.isBlank($0) || Unit.isSeparator($0) }
        skipBlanks()
        if position < units.count && Unit.isSeparator(units[position]) {
            position += 1
            skipBlanks()
        }
        let value = try decoded { _ in false }
        return PropertiesText.Entry(key: key, value: value, line: line)
    }

    private mutating func skipBlanks() {
        while position < units.count && Unit.isBlank(units[position]) { position += 1 }
    }

    /// Decodes up to the first unescaped unit that `ends` accepts.
    private mutating func decoded(
        upTo ends: (UInt16) -> Bool
    ) throws(PropertiesText.SyntaxError) -> String {
        var decoded: [UInt16] = []
        while position < units.count && !ends(units[position]) {
            decoded.append(try unit())
        }
        return String(decoding: decoded, as: UTF16.self)
    }

    private mutating func unit() throws(PropertiesText.SyntaxError) -> UInt16 {
        let first = units[position]
        position += 1
        guard first == Unit.backslash && position < units.count else { return first }
        let escaped = units[position]
        position += 1
        switch escaped {
        case Unit.letterT: return Unit.tab
        case Unit.letterN: return Unit.newline
        case Unit.letterR: return Unit.carriageReturn
        case Unit.letterF: return Unit.formFeed
        case Unit.letterU: return try hexadecimalUnit()
        default: return escaped
        }
    }

    private mutating func hexadecimalUnit() throws(PropertiesText.SyntaxError) -> UInt16 {
        let digits = String(decoding: units[position...].prefix(4), as: UTF16.self)
        guard digits.count == 4, digits.allSatisfy(\.isHexDigit),
            let value = UInt16(digits, radix: 16)
        else { throw malformedEscape }
        position += 4
        return value
    }

    private var malformedEscape: PropertiesText.SyntaxError {
        PropertiesText.SyntaxError(
            line: line,
            reason: "\\u is not followed by four hexadecimal digits; "
                + "write \\\\ for a backslash, or \\u00e9 for a character")
    }
}

/// The UTF-16 code units that have a special meaning in the syntax.
private enum Unit {
    static let tab: UInt16 = 0x09
    static let newline: UInt16 = 0x0A
    static let formFeed: UInt16 = 0x0C
    static let carriageReturn: UInt16 = 0x0D
    static let space: UInt16 = 0x20
    static let backslash: UInt16 = 0x5C
    static let letterF: UInt16 = 0x66
    static let letterN: UInt16 = 0x6E
    static let letterR: UInt16 = 0x72
    static let letterT: UInt16 = 0x74
    static let letterU: UInt16 = 0x75

    static func isBlank(_ unit: UInt16) -> Bool {
        unit == space || unit == tab || unit == formFeed
    }

    /// Whether `unit` is `#` or `!`.
    static func isCommentMark(_ unit: UInt16?) -> Bool { unit == 0x23 || unit == 0x21 }

    /// Whether `unit` is `=` or `:`.
    static func isSeparator(_ unit: UInt16) -> Bool { unit == 0x3D || unit == 0x3A }
}
