/// Splits a shell script into commands and words, and expands variables. Nothing is executed.
struct ShellScript {
    struct Command {
        var words: [String] = []
        /// The one-based line number.
        let line: Int
        /// Whether the command may be skipped, or its effect may be local to a subshell or
        /// function. Only running a shell could decide that.
        var isConditional: Bool
        /// Whether a quote or bracket is still open at the end of the file.
        var isUnfinished = false
        /// The assignments that `${NAME:=VALUE}` may make, as `NAME=VALUE`.
        var defaults: [String] = []
        /// Whether `&` or `|` follows, so that its assignments do not last.
        var isInSubshell = false
    }

    /// Stands for text that only a shell could compute, such as the output of `$(hostname)`.
    static let unknown: Character = "\0"
    /// Stands for text that the server's launcher may have supplied, and that is taken as empty.
    static let takenAsEmpty: Character = "\u{1}"
    /// Marks a word that a shell may have assigned, and that is taken as absent.
    static let takenAsAbsent: Character = "\u{2}"

    private var rest: Substring
    private var line = 1
    /// The number of open `if`, `case`, loops, functions and subshells.
    private var depth = 0
    private var followsOperator = false
    /// Set after `return`, `exit` or the start of a here-document, because the following lines may
    /// never run.
    private var mayHaveEnded = false
    private var isUnfinished = false
    private var defaults: [String] = []
    private let valueOfUnset: (String) -> String

    private static let openers: Set = ["if", "case", "for", "while", "until", "{"]
    private static let closers: Set = ["fi", "esac", "done", "}"]
    private static let connectors: Set = ["then", "elif", "else", "do", "!"]

    /// - Parameter valueOfUnset: replaces `$NAME` if the variable is not set.
    init(_ text: String, valueOfUnset: @escaping (String) -> String) {
        (rest, self.valueOfUnset) = (text[...], valueOfUnset)
    }

    /// The next command, without keywords such as `then`; nil at the end.
    mutating func next(_ variable: (String) -> String?) -> Command? {
        guard !rest.isEmpty else { return nil }
        var command = Command(line: line, isConditional: followsOperator || mayHaveEnded)
        while let word = word(variable) {
            if !command.words.isEmpty {
                command.words.append(word)
            } else if Self.openers.contains(word) {
                depth += 1
            } else if Self.closers.contains(word) {
                depth = max(0, depth - 1)
            } else if !Self.connectors.contains(word) {
                command.words.append(word)
            }
            // `function name {` opens a block, although `{` is not the first word.
            if word == "{", command.words.first == "function" {
                depth += 1
                return command
            }
        }
        if depth > 0 { command.isConditional = true }
        command.isUnfinished = isUnfinished
        command.defaults = exchange(&defaults, with: [])
        if ["return", "exit"].contains(command.words.first) { mayHaveEnded = true }
        if !command.words.isEmpty { followsOperator = false }
        if let end = take(), "&|(".contains(end) {
            followsOperator = true
            command.isInSubshell =
                end != "(" && rest.first != end && command.words.last?.last != ">"
                && rest.first != ">"
        }
        return command
    }

    /// Reads the next word; nil at the end of the command.
    private mutating func word(_ variable: (String) -> String?) -> String? {
        while let first = rest.first, !first.isNewline {
            if first == "#" {
                rest = rest.drop { !$0.isNewline }
            } else if first == "\\", rest.dropFirst().first?.isNewline == true {
                _ = (take(), take())
            } else if first.isWhitespace {
                rest.removeFirst()
            } else {
                break
            }
        }
        func ends(_ character: Character) -> Bool {
            character.isWhitespace || ";&|()".contains(character)
        }
        guard let first = rest.first, !ends(first) else { return nil }
        return text(until: ends, isQuoted: false, variable)
    }

    private mutating func text(
        until ends: (Character) -> Bool, isQuoted: Bool, _ variable: (String) -> String?
    ) -> String {
        var text = ""
        while rest.first.map(ends) == false, let character = take() {
            switch character {
            case "\\":
                guard let escaped = take(), !escaped.isNewline else { continue }
                if isQuoted, !"\\\"$`".contains(escaped) { text.append("\\") }
                text.append(escaped)
            case "'" where !isQuoted: text += literal(through: "'")
            case "\"" where !isQuoted:
                text += self.text(until: { $0 == "\"" }, isQuoted: true, variable)
                if take() == nil { isUnfinished = true }
            case "`":
                _ = literal(through: "`")
                text.append(Self.unknown)
            case "$": text += expansion(variable)
            case "=" where !isQuoted && rest.first == "(":
                // An array assignment, whose value is treated as unknown.
                _ = enclosed(closing: ")")
                text += "=\(Self.unknown)"
            default:
                if !isQuoted, character == "<", rest.first == "<" { mayHaveEnded = true }
                text.append(character)
            }
        }
        return text
    }

    /// Reads `NAME`, `{NAME}`, `{NAME:-DEFAULT}` or `{NAME:+OTHER}` after a dollar sign.
    private mutating func expansion(_ variable: (String) -> String?) -> String {
        let unknown = String(Self.unknown)
        guard let first = rest.first, !first.isWhitespace, first != "\"" else { return "$" }
        if first == "(" {
            _ = enclosed(closing: ")")
            return unknown
        }
        guard first == "{" else {
            let name = rest.prefix(while: \.isInShellName)
            rest = rest.dropFirst(name.count)
            return name.isEmpty ? unknown : variable(String(name)) ?? valueOfUnset(String(name))
        }
        let inner = enclosed(closing: "}")
        let name = inner.prefix(while: \.isInShellName)
        var (value, operation) = (variable(String(name)), inner.dropFirst(name.count))
        if operation.isEmpty { return value ?? valueOfUnset(String(name)) }
        if operation.first == ":" {
            operation.removeFirst()
            if value == "" { value = nil }
        }
        if operation.first == "=", value == nil {
            defaults.append(
                name + operation.replacing("$", with: unknown).filter { !"\"'".contains($0) })
        }
        guard let sign = operation.popFirst(), "-+".contains(sign), !operation.contains("${"),
            value?.first != Self.unknown
        else { return unknown }
        // Whether such a variable is set decides the result, so the result is uncertain too.
        let isAssumed = value?.first == Self.takenAsEmpty
        if isAssumed { value = value?.resolved.flatMap { $0.isEmpty ? nil : $0 } }

        var operand = ShellScript(String(operation), valueOfUnset: valueOfUnset)
        let other = operand.text(until: { _ in false }, isQuoted: false, variable)
        let result = sign == "-" ? value ?? other : value == nil ? "" : other
        return isAssumed ? [Self.takenAsEmpty] + result : result
    }

    /// The text between the next character and its matching bracket.
    private mutating func enclosed(closing: Character) -> String {
        let opening = take()
        var (text, level) = ("", 1)
        while let character = take() {
            level += character == opening ? 1 : character == closing ? -1 : 0
            if level == 0 { return text }
            text.append(character)
        }
        isUnfinished = true
        return text
    }

    private mutating func literal(through end: Character) -> String {
        var text = ""
        while let character = take() {
            if character == end { return text }
            text.append(character)
        }
        isUnfinished = true
        return text
    }

    private mutating func take() -> Character? {
        let character = rest.popFirst()
        if character?.isNewline == true { line += 1 }
        return character
    }
}

extension String {
    /// This word of a `ShellScript` as it is taken; nil if it is taken as absent.
    var resolved: String? {
        contains(ShellScript.takenAsAbsent) ? nil : filter { $0 != ShellScript.takenAsEmpty }
    }

    /// This word of a `ShellScript` without any assumption.
    var unresolved: String { String(map { $0.isUncertain ? ShellScript.unknown : $0 }) }
}

extension Character {
    var isUncertain: Bool {
        [ShellScript.unknown, ShellScript.takenAsEmpty, ShellScript.takenAsAbsent].contains(self)
    }

    var isInShellName: Bool { isASCII && (isLetter || isNumber || self == "_") }
}
