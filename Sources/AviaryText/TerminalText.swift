import AviaryWire

/// Escapes control characters in untrusted text, from nodes, servers or certificates, before it
/// reaches a terminal. Pipes and files get the text unchanged.
package enum TerminalText {
    /// A random placeholder for ESC in this program's own colour codes. An attacker cannot know the
    /// placeholder, and even guessing it would only allow selecting a colour.
    package static let styleMark =
        Unicode.Scalar(UInt32.random(in: 0x100000..<0x10FFFE)) ?? "\u{10FFFD}"

    package static func escaped(_ text: String) -> String {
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
