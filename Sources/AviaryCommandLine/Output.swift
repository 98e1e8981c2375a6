import ArgumentParser
import AviaryLoad
import AviaryStorage
import AviarySystem
package import AviaryText
import AviaryWire

/// A tool's buffered standard output.
package final class Output {
    private var pending: [UInt8] = []
    private var failure: Errno?
    package let isColored = Descriptor.standardOutput.isColored

    private static let pieceByteCount = 1 << 16

    package init() {}

    package func line(_ text: String) {
        pending.append(contentsOf: text.utf8)
        endLine()
    }

    /// Writes the bytes verbatim, followed by a newline.
    package func line(_ bytes: [UInt8]) {
        pending.append(contentsOf: bytes)
        endLine()
    }

    /// Writes the bytes verbatim, without a newline.
    package func write(_ bytes: [UInt8]) {
        pending.append(contentsOf: bytes)
        flush()
    }

    /// One JSON object on a line of its own, with its keys sorted.
    package func json(_ object: JSONObject) { line(jsonLine(object)) }

    /// The same for each of many nodes or transactions, for which `JSONEncoder` is too slow.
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
        do throws(Errno) {
            if !pending.isEmpty && failure == nil { try Descriptor.standardOutput.print(pending) }
        } catch {
            failure = error
        }
        pending.removeAll(keepingCapacity: true)
    }

    /// Flushes the output, and throws if any write failed.
    package func finish() throws {
        flush()
        guard let failure else { return }

        throw ToolExit.unusable("cannot write to standard output: \(failure)")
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
