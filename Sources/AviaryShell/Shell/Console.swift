import AviaryCommandLine
import AviarySystem
import AviaryText

/// The shell's output: results on standard output and errors on standard error, both above the line
/// being edited.
@ShellActor
final class Console {
    let output = Output()
    /// Hides and redraws the line being edited.
    var editor: (any ScreenLine)?

    /// Whether standard error gets JSON objects too.
    var isJSON: Bool

    /// Whether a person reads standard error, and not a script.
    let showsErrorsOnTerminal = Descriptor.standardError.isTerminal

    nonisolated init(isJSON: Bool = false) {
        self.isJSON = isJSON
    }

    func line(_ text: String) { output.line(text) }

    func lines(_ texts: [String]) {
        for text in texts { output.line(text) }
    }

    func line(_ bytes: [UInt8]) { output.line(bytes) }

    /// Writes exactly these bytes. A terminal also gets a newline, or the prompt would erase them.
    func raw(_ bytes: [UInt8]) {
        Descriptor.standardOutput.isTerminal ? output.line(bytes) : output.write(bytes)
    }

    func json(_ write: (inout JSONWriter) -> Void) { output.json(write) }

    /// Writes a line to standard error, after flushing standard output.
    func error(_ text: String, fields: (inout JSONWriter) -> Void = { _ in }) {
        output.flush()
        guard isJSON else { return writeToStandardError(text + "\n") }
        var json = JSONWriter()
        json.beginObject()
        json.add("message", text)
        fields(&json)
        json.endObject()
        writeToStandardError(String(decoding: json.bytes, as: UTF8.self) + "\n")
    }

    /// Prints asynchronous output, such as a watch event.
    func interject(_ print: () -> Void) {
        editor?.hide()
        print()
        output.flush()
        editor?.show()
    }

    func flush() { output.flush() }

    /// Flushes the output.
    /// - Returns: false if writing to standard output failed.
    func finish() -> Bool {
        do {
            try output.finish()
            return true
        } catch {
            return false
        }
    }

    func bold(_ text: String) -> String { output.bold(text) }
    func dim(_ text: String) -> String { output.dim(text) }
    func good(_ text: String) -> String { output.good(text) }
    func bad(_ text: String) -> String { output.bad(text) }
}

/// An input line that must be hidden while other output is printed.
@ShellActor
protocol ScreenLine {
    func hide()
    func show()
}
