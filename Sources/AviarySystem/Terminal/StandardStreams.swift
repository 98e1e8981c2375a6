import AviaryText
import AviaryWire
import Glibc

package func writeToStandardError(_ text: String) { writeToStandardError(Array(text.utf8)) }

package func writeToStandardError(_ bytes: [UInt8]) {
    write(TerminalText.safe(bytes, for: STDERR_FILENO), to: STDERR_FILENO)
}

/// At once, also into a file or a pipe.
package func writeToStandardOutput(_ text: String) {
    write(TerminalText.safe(Array(text.utf8), for: STDOUT_FILENO), to: STDOUT_FILENO)
}

/// Writes control sequences as they are. The caller has made others' text in it safe.
package func drawOnTerminal(_ text: String, to descriptor: CInt = STDOUT_FILENO) {
    write(Array(text.utf8), to: descriptor)
}

private func write(_ bytes: [UInt8], to descriptor: CInt) {
    _ = unsafe Glibc.write(descriptor, bytes, bytes.count)
}

extension TerminalText {
    package static func safe(_ bytes: [UInt8], for descriptor: CInt) -> [UInt8] {
        isatty(descriptor) == 1
            ? Array(escaped(String(decoding: bytes, as: UTF8.self)).utf8) : bytes
    }
}
