import AviaryWire

/// Value parsing, and the construction of errors and warnings.
extension ZooCfgReading {
    /// A decimal number, or a hexadecimal one after `0x`.
    func number(
        _ entry: PropertiesText.Entry, _ range: ClosedRange<Int>, _ unit: String, _ example: String
    ) throws(ConfigurationError) -> Int {
        let advice =
            "write \(unit) from \(range.lowerBound) to \(range.upperBound), as in "
            + "\(entry.key)=\(example)"
        guard let value = Int(javaNumber: entry.value) else {
            throw refusal(entry, "is not a whole number; \(advice)")
        }
        guard range.contains(value) else {
            throw refusal(
                entry, "is \(value < range.lowerBound ? "too low" : "too high"); \(advice)")
        }
        return value
    }

    func choice(
        _ entry: PropertiesText.Entry, yes: String, no: String
    ) throws(ConfigurationError) -> Bool {
        switch entry.value.lowercased() {
        case yes: true
        case no: false
        default: throw refusal(entry, "is neither \(yes) nor \(no); write one of them")
        }
    }

    mutating func isExactlyYes(_ entry: PropertiesText.Entry) -> Bool {
        if entry.value != "yes", entry.value.lowercased() != "no" {
            advise(
                entry, "is read as no, as in Apache, so the protection stays on; remove the setting"
            )
        }
        return entry.value == "yes"
    }

    func refusal(_ entry: PropertiesText.Entry, _ reason: String) -> ConfigurationError {
        ConfigurationError(file: file, entry, reason)
    }

    func missing(_ key: String, example: String) -> ConfigurationError {
        let other = lines.first { $0.key != key && $0.key.lowercased() == key.lowercased() }
        let advice =
            other.map { "\($0.key.onOneLine) must be written \(key)" }
            ?? "write a line as \(key)=\(example)"
        return ConfigurationError(
            file: file, line: other?.value, reason: "\(key) is not set; \(advice)")
    }

    mutating func warn(_ entry: PropertiesText.Entry, _ message: String, isNote: Bool = false) {
        let isInFile = entry.source == nil
        warnings.append(
            ConfigurationWarning(
                file: entry.source ?? file, line: isInFile ? entry.line : nil,
                key: (isNote ? entry.redacted : entry.key).onOneLine,
                message: message, isNote: isNote))
    }

    /// Adds a warning about a key. `line` defaults to the line of the file that sets the key.
    mutating func warn(_ key: String, _ message: String, line: Int? = nil) {
        warnings.append(
            ConfigurationWarning(
                file: file, line: line ?? lines[key], key: key.onOneLine, message: message))
    }
}

extension Int {
    /// Parses like Java's `Integer.decode`, except for octal numbers.
    init?(javaNumber text: String) {
        let digits = text.hasPrefix("0x") || text.hasPrefix("0X") ? text.dropFirst(2) : nil
        guard let digits else {
            self.init(text)
            return
        }
        guard digits.first?.isHexDigit == true else { return nil }
        self.init(digits, radix: 16)
    }
}

extension String {
    /// Trims like Java's `String.trim`, removing spaces and control characters. Unicode's other
    /// spaces stay, since they are part of a value for Apache.
    package var trimmed: String {
        let scalars = unicodeScalars
        guard let first = scalars.firstIndex(where: { $0.value > 0x20 }),
            let last = scalars.lastIndex(where: { $0.value > 0x20 })
        else { return "" }
        return String(scalars[first...last])
    }

    var withoutSlashesAtEnd: String {
        var shorter = self[...]
        while shorter.count > 1 && shorter.last == "/" { shorter.removeLast() }
        return String(shorter)
    }

    /// The text without enclosing brackets: `::1` for `[::1]`.
    package var withoutBrackets: String {
        first == "[" && last == "]" ? String(dropFirst().dropLast()) : self
    }
}
