import AviaryWire

/// An error that makes a configuration unusable, with its remedy.
package struct ConfigurationError: Error, Hashable, CustomStringConvertible {
    package var file: String
    /// The one-based line number; nil if the error concerns the whole file.
    package var line: Int?
    package var reason: String
    /// This user lacks a permission, which another may have.
    package var isDenied: Bool

    package init(file: String, line: Int?, reason: String, isDenied: Bool = false) {
        self.file = file
        self.line = line
        self.reason = reason
        self.isDenied = isDenied
    }

    /// - Parameter reason: the text that follows the entry's key and value in the error message.
    init(file: String, _ entry: PropertiesText.Entry, _ reason: String) {
        let given = entry.value.isEmpty ? entry.key : entry.redacted
        let isInFile = entry.source == nil
        self.init(
            file: entry.source ?? file, line: isInFile ? entry.line : nil,
            reason: "\(given.onOneLine) \(reason)")
    }

    /// `file:line: reason`, always one line.
    package var description: String {
        line.map { "\(file):\($0): \(reason)" } ?? "\(file): \(reason)"
    }
}

/// A warning about a configuration that is still usable.
package struct ConfigurationWarning: Sendable, Hashable, CustomStringConvertible {
    package var file: String
    /// The one-based line number; nil if the key was set outside the file, in which case `file`
    /// names that source.
    package var line: Int?
    package var key: String
    /// The text that follows the key; for example "has no effect: …".
    package var message: String
    /// Whether this is only informational.
    package var isNote = false
    /// Logged as a warning, but `config check` passes: the key may have been set ahead of a planned
    /// change.
    package var isAdvisory = false
    package var isUnknownKey = false

    package var description: String {
        (line.map { "\(file):\($0)" } ?? file) + ": \(key) \(message)"
    }
}

extension ConfigurationWarning {
    package init(adviceOn key: String, in file: String, _ message: String) {
        self.init(file: file, line: nil, key: key, message: message, isAdvisory: true)
    }

    package init(noteOn key: String, in file: String, _ message: String) {
        self.init(file: file, line: nil, key: key, message: message, isNote: true)
    }
}
