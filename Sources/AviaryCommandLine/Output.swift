import ArgumentParser
import AviaryStorage
import AviarySystem
package import AviaryText
import AviaryWire
import Glibc

/// What a tool prints, in larger pieces.
package final class Output {
    private var pending: [UInt8] = []
    private var failure: CInt?
    /// Only on a terminal whose user did not set `NO_COLOR`.
    let isColored = unsafe isatty(STDOUT_FILENO) == 1 && getenv("NO_COLOR") == nil

    private static let pieceByteCount = 1 << 16

    package init() {}

    package func line(_ text: String) {
        pending.append(contentsOf: text.utf8)
        endLine()
    }

    /// The bytes as they are, and the end of a line.
    package func line(_ bytes: [UInt8]) {
        pending.append(contentsOf: bytes)
        endLine()
    }

    /// One JSON value on a line of its own.
    package func json(_ write: (inout JSONWriter) -> Void) {
        var writer = JSONWriter()
        write(&writer)
        pending.append(contentsOf: writer.bytes)
        endLine()
    }

    private func endLine() {
        pending.append(UInt8(ascii: "\n"))
        if pending.count >= Self.pieceByteCount { flush() }
    }

    package func flush() {
        if !pending.isEmpty { pending = TerminalText.safe(pending, for: STDOUT_FILENO) }
        var written = 0
        while written < pending.count && failure == nil {
            let count = unsafe pending.withUnsafeBytes { bytes in
                let rest = unsafe UnsafeRawBufferPointer(rebasing: bytes[written...])
                return unsafe write(STDOUT_FILENO, rest.baseAddress, rest.count)
            }
            if count >= 0 {
                written += count
            } else if errno != EINTR {
                failure = errno
            }
        }
        pending.removeAll(keepingCapacity: true)
    }

    /// Writes what is left, and sees that all of it was taken.
    package func finish() throws {
        flush()
        guard let failure else { return }
        let reason = unsafe String(cString: strerror(failure))
        throw ToolExit.unusable("cannot write to standard output: \(reason)")
    }

    // MARK: Colours

    package func bold(_ text: String) -> String { colored(text, "1") }
    package func dim(_ text: String) -> String { colored(text, "2") }
    package func good(_ text: String) -> String { colored(text, "32") }
    package func bad(_ text: String) -> String { colored(text, "31") }

    private func colored(_ text: String, _ code: String) -> String {
        isColored ? "\(TerminalText.styleMark)[\(code)m\(text)\(TerminalText.styleMark)[0m" : text
    }
}
