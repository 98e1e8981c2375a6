import AviaryWire
import Glibc

/// An error in reading a text file. `reason` is the rest of a message that starts with the file's
/// name.
package struct TextFileError: Error {
    package var reason: String
    /// There is no such file.
    package var isMissing = false
    /// This user may not read it.
    package var isDenied = false
}

package typealias TextFileReader = (String) throws(TextFileError) -> String

extension ArraySlice<UInt8> {
    /// The index of the first line feed. Unlike `firstIndex(of:)`, this is fast for callers that are
    /// compiled without optimization.
    package var firstNewline: Int? {
        unsafe withUnsafeBytes { bytes in
            guard let base = bytes.baseAddress, let found = unsafe memchr(base, 0x0A, bytes.count)
            else { return nil }
            return unsafe startIndex + base.distance(to: UnsafeRawPointer(found))
        }
    }
}

/// Reads a whole text file of at most 1 MiB, which is enough for configuration.
///
/// - Parameter mayBeLatin1: fall back to Latin-1 for invalid UTF-8, as Java reads properties files,
///   so that comments may be in any encoding.
package func readTextFile(
    _ path: String, mayBeLatin1: Bool = false
) throws(TextFileError) -> String {
    let limit = 1 << 20
    let bytes: [UInt8]
    do throws(Errno) {
        bytes = try Files.read(path, limit: limit)
    } catch {
        let reason =
            if error == .fileTooLarge {
                "is longer than \(limit) bytes; is it the right file?"
            } else { "cannot be \(FileKind(path) == .directory ? "read" : "opened"): \(error)" }
        throw TextFileError(
            reason: reason, isMissing: error == .notFound, isDenied: error == .permissionDenied)
    }
    let content = bytes.withoutByteOrderMark
    if let text = String(validating: content, as: UTF8.self) { return text }
    guard mayBeLatin1, !content.contains(0) else {
        throw TextFileError(reason: "is not UTF-8 text; save it as UTF-8")
    }
    return String(String.UnicodeScalarView(content.lazy.map { Unicode.Scalar($0) }))
}
