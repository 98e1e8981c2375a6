import AviaryWire
import Glibc

func writeToStandardError(_ text: String) { writeToStandardError(Array(text.utf8)) }

func writeToStandardError(_ bytes: [UInt8]) {
    write(TerminalText.safe(bytes, for: STDERR_FILENO), to: STDERR_FILENO)
}

/// At once, also into a file or a pipe.
func writeToStandardOutput(_ text: String) {
    write(TerminalText.safe(Array(text.utf8), for: STDOUT_FILENO), to: STDOUT_FILENO)
}

/// Writes control sequences as they are. The caller has made others' text in it safe.
func drawOnTerminal(_ text: String, to descriptor: CInt = STDOUT_FILENO) {
    write(Array(text.utf8), to: descriptor)
}

private func write(_ bytes: [UInt8], to descriptor: CInt) {
    _ = unsafe Glibc.write(descriptor, bytes, bytes.count)
}

/// Keeps the text of nodes, servers and certificates from driving a terminal. Pipes and files get it unchanged.
enum TerminalText {
    /// Stands for ESC in this program's own colours until they are written. Others cannot know it, and could only
    /// choose a colour with it.
    static let styleMark = Unicode.Scalar(UInt32.random(in: 0x100000..<0x10FFFE)) ?? "\u{10FFFD}"

    static func safe(_ bytes: [UInt8], for descriptor: CInt) -> [UInt8] {
        isatty(descriptor) == 1
            ? Array(escaped(String(decoding: bytes, as: UTF8.self)).utf8) : bytes
    }

    static func escaped(_ text: String) -> String {
        var result = String.UnicodeScalarView()
        var rest = text.unicodeScalars[...]
        while let scalar = rest.popFirst() {
            let isLayout = scalar == "\n" || scalar == "\t" || scalar == "\r" && rest.first == "\n"
            if scalar == styleMark, styles.contains(where: { rest.starts(with: $0.unicodeScalars) })
            {
                result.append("\u{1b}")
            } else if scalar.isControl && !isLayout {
                result.append(contentsOf: Path.shown(Array(scalar.utf8)).unicodeScalars)
            } else {
                result.append(scalar)
            }
        }
        return String(result)
    }

    private static let styles = ["[0m", "[1m", "[2m", "[31m", "[32m"]
}
