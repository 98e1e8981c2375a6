import AviaryText

package func writeToStandardError(_ text: String) { writeToStandardError(Array(text.utf8)) }

package func writeToStandardError(_ bytes: [UInt8]) { try? Descriptor.standardError.print(bytes) }

/// Writes without buffering, even to a file or pipe.
package func writeToStandardOutput(_ text: String) {
    try? Descriptor.standardOutput.print(Array(text.utf8))
}

/// Writes control sequences unescaped. The caller must have escaped any untrusted text.
package func drawOnTerminal(_ text: String, to descriptor: Descriptor = .standardOutput) {
    try? descriptor.write(Array(text.utf8))
}

extension Descriptor {
    /// Whether to use colour: true only for a terminal, and only if `NO_COLOR` is not set.
    package var isColored: Bool { isTerminal && Environment["NO_COLOR"] == nil }

    /// Escapes control characters for a terminal. Pipes and files get the bytes unchanged.
    package func print(_ bytes: [UInt8]) throws(Errno) {
        try write(
            isTerminal
                ? Array(TerminalText.escaped(String(decoding: bytes, as: UTF8.self)).utf8) : bytes)
    }
}
