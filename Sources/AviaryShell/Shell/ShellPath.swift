import AviaryClient
import AviaryCommandLine

/// Validates paths, with zkCli.sh's error messages.
enum ShellPath {
    static func checked(_ text: String, isSequential: Bool = false) throws(ShellError) -> Path {
        // For a sequential node, append a digit to stand in for the server's sequence number.
        if let complaint = PathComplaint.about(isSequential ? text + "1" : text) {
            throw ShellError(complaint)
        }
        return Path(text)
    }
}
