/// Tokenizes a JAAS file into words, quoted strings and punctuation, skipping comments.
struct JAASTokens {
    struct Token {
        var text: String
        var isQuoted: Bool
    }

    private var rest: Substring
    private var line = 1
    private let file: String

    init(_ text: String, file: String) {
        rest = text[...]
        self.file = file
    }

    func error(_ reason: String) -> ConfigurationError {
        ConfigurationError(file: file, line: line, reason: reason)
    }

    /// Returns the next token; nil at the end of the file.
    mutating func next() throws(ConfigurationError) -> Token? {
        skipBlanks()
        guard let first = rest.first else { return nil }
        if first == "\"" { return Token(text: try quoted(), isQuoted: true) }
        if first == "'" { throw error("has a string in single quotes; use double quotes") }
        if Self.signs.contains(first) {
            rest.removeFirst()
            return Token(text: String(first), isQuoted: false)
        }
        let word = rest.prefix { !$0.isWhitespace && !Self.signs.contains($0) && $0 != "\"" }
        rest = rest.dropFirst(word.count)
        return Token(text: String(word), isQuoted: false)
    }

    mutating func expect(_ sign: String) throws(ConfigurationError) {
        let token = try next()
        guard token?.text == sign, token?.isQuoted == false else {
            // A word may be a password.
            let found = token.map {
                !$0.isQuoted && $0.text.allSatisfy(Self.signs.contains) ? $0.text : "a word"
            }
            throw error("has \(found ?? "its end") where \(sign) belongs")
        }
    }

    private static let signs: Set<Character> = ["{", "}", ";", "="]

    private mutating func skipBlanks() {
        while let first = rest.first {
            if first.isNewline {
                line += 1
                rest.removeFirst()
            } else if first.isWhitespace {
                rest.removeFirst()
            } else if first == "#" || rest.hasPrefix("//") {
                rest = rest.drop { !$0.isNewline }
            } else if rest.hasPrefix("/*") {
                skipComment()
            } else {
                return
            }
        }
    }

    private mutating func skipComment() {
        while !rest.isEmpty && !rest.hasPrefix("*/") {
            if rest.removeFirst().isNewline { line += 1 }
        }
        rest = rest.dropFirst(2)
    }

    /// Source: java.io.StreamTokenizer, Java 17.
    private mutating func unescape(_ first: Character) -> Character {
        let octal: ClosedRange<Character> = "0"..."7"
        guard octal.contains(first) else { return Self.controls[first] ?? first }
        let more = rest.prefix(first <= "3" ? 2 : 1).prefix(while: octal.contains)
        rest = rest.dropFirst(more.count)
        return UInt8("\(first)\(more)", radix: 8).map { Character(Unicode.Scalar($0)) } ?? first
    }

    private static let controls: [Character: Character] = [
        "a": "\u{7}", "b": "\u{8}", "f": "\u{c}", "n": "\n", "r": "\r", "t": "\t", "v": "\u{b}",
    ]

    private mutating func quoted() throws(ConfigurationError) -> String {
        rest.removeFirst()
        var text = ""
        while let character = rest.popFirst() {
            switch character {
            case "\"": return text
            case "\\":
                guard let escaped = rest.popFirst() else { break }
                if escaped.isNewline { throw error("has a string without a closing quote") }
                text.append(unescape(escaped))
            case _ where character.isNewline: throw error("has a string without a closing quote")
            default: text.append(character)
            }
        }
        throw error("has a string without a closing quote")
    }
}
