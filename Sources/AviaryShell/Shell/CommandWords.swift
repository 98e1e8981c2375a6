import AviaryClient

/// Splits a line into words at whitespace. Single or double quotes group a word. As in zkCli.sh,
/// there are no escapes.
enum CommandWords {
    static func split(_ line: some StringProtocol) -> [String] {
        var words: [String] = []
        var rest = Substring(line)
        while let first = rest.first {
            if first.isWhitespace {
                rest.removeFirst()
            } else if first == "\"" || first == "'" {
                rest.removeFirst()
                // An unclosed quote is ignored.
                guard let end = rest.firstIndex(of: first) else { continue }
                words.append(String(rest[..<end]))
                rest = rest[rest.index(after: end)...]
            } else {
                let end = rest.firstIndex(where: \.isWhitespace) ?? rest.endIndex
                words.append(String(rest[..<end]))
                rest = rest[end...]
            }
        }
        return words
    }

    /// Quotes a word so that `split` returns it unchanged.
    static func quoted(_ word: String) -> String {
        let isPlain =
            !word.isEmpty && !word.contains(where: \.isWhitespace)
            && !word.hasPrefix("\"") && !word.hasPrefix("'")
        if isPlain { return word }
        return word.contains("\"") ? "'\(word)'" : "\"\(word)\""
    }
}

/// An option of a command: `-s`, `-v version`, `--depth count`.
struct CommandOption: Sendable {
    /// The option's name without the hyphens: one letter, or a word.
    let name: String
    /// The value's placeholder name; nil for a flag.
    let value: String?
    let help: String
    /// Options in the same group are mutually exclusive.
    let group: String?

    init(_ name: String, _ help: String) {
        self.init(name, nil, help)
    }

    init(_ name: String, _ value: String?, group: String? = nil, _ help: String) {
        self.name = name
        self.value = value
        self.help = help
        self.group = group
    }
}

/// A parsed command line: the options with their values, and the arguments.
struct Invocation: Sendable {
    let command: Command
    private(set) var arguments: [String] = []
    private var options: [String: String] = [:]
    /// The output format, if the line selects one.
    private(set) var form: Form?

    /// - Throws: zkCli.sh's error for a malformed line, or the usage if arguments are missing.
    init(_ command: Command, _ words: ArraySlice<String>) throws(ShellError) {
        self.command = command
        var words = words
        // If a command has no options and needs no connection, treat every word as an argument.
        // Otherwise a negative number after `redo` would be parsed as an option.
        var isPastOptions = command.options.isEmpty && !command.needsConnection
        var hasMark = false
        while let word = words.popFirst() {
            if !hasMark, let form = Form(option: word) {
                self.form = form
            } else if isPastOptions || !word.hasPrefix("-") || word == "-" {
                arguments.append(word)
            } else if word == "--" {
                isPastOptions = true
                hasMark = true
            } else {
                try take(word, &words)
            }
        }
        // --file replaces the data, but not the path before it.
        let minimum = has("file") ? min(1, command.minimumArguments) : command.minimumArguments
        if arguments.count < minimum { throw .usage(command) }
    }

    private mutating func take(
        _ word: String, _ rest: inout ArraySlice<String>
    ) throws(ShellError) {
        let body = word.drop { $0 == "-" }
        if let option = option(body) {
            try add(option, value: nil, &rest)
            return
        }
        if let equals = body.firstIndex(of: "="), let option = option(body[..<equals]) {
            try add(option, value: String(body[body.index(after: equals)...]), &rest)
            return
        }
        // Combined flags such as -se, or a flag with its value such as -v5.
        var letters = body
        while let letter = letters.popFirst() {
            guard !word.hasPrefix("--"), let option = option(Substring(String(letter))) else {
                throw ShellError("Unrecognized option: \(word)")
            }
            if option.value != nil && !letters.isEmpty {
                try add(option, value: String(letters), &rest)
                return
            }
            try add(option, value: nil, &rest)
        }
    }

    private func option(_ name: Substring) -> CommandOption? {
        command.options.first { $0.name == name }
    }

    private mutating func add(
        _ option: CommandOption, value: String?, _ rest: inout ArraySlice<String>
    ) throws(ShellError) {
        if let group = option.group,
            let other = command.options.first(where: {
                $0.group == group && $0.name != option.name && options[$0.name] != nil
            })
        {
            throw ShellError(
                "The option '\(option.name)' was specified but an option from this group has "
                    + "already been selected: '\(other.name)'")
        }
        if option.value == nil {
            options[option.name] = ""
            return
        }
        if let value {
            options[option.name] = value
            return
        }
        guard let next = rest.first, isValue(next) else {
            throw ShellError("Missing argument for option: \(option.name)")
        }
        options[option.name] = rest.removeFirst()
    }

    /// Whether a word is an option's value. A negative number is a value, but another option is
    /// not.
    private func isValue(_ word: String) -> Bool {
        if !word.hasPrefix("-") || Double(word) != nil { return true }
        let name = word.drop { $0 == "-" }
        return option(name) == nil && (name.first.flatMap { option(Substring(String($0))) }) == nil
    }

    func has(_ name: String) -> Bool { options[name] != nil }

    func value(_ name: String) -> String? { options[name] }

    subscript(_ index: Int) -> String { arguments[index] }

    func argument(_ index: Int) -> String? {
        index < arguments.count ? arguments[index] : nil
    }

    /// A number from an option; nil if it was not given.
    func number<Number: FixedWidthInteger>(
        _ name: String, as type: Number.Type = Number.self, orSay message: String
    ) throws(ShellError) -> Number? {
        guard let text = options[name] else { return nil }
        guard let number = Number(text) else { throw ShellError(message) }
        return number
    }

    /// The value of a write's -v option.
    func version() throws(ShellError) -> Int32? {
        let said: Int32? = try number(
            "v", orSay: "-v must be followed by an integer, the node's version")
        // In ZooKeeper, -1 means any version.
        return said == -1 ? nil : said
    }

    /// The argument at the index, validated as a path.
    /// - Parameter isSequential: whether the server will append a sequence number.
    func path(_ index: Int, isSequential: Bool = false) throws(ShellError) -> Path {
        try ShellPath.checked(arguments[index], isSequential: isSequential)
    }
}
