/// Why a file with certificates, keys or revocations cannot be used, and how to fix it.
package struct TLSFileError: Error, Hashable, CustomStringConvertible {
    package let file: String
    /// Continues a sentence that starts with the file's name.
    package let problem: String

    package init(_ file: String, _ problem: String) {
        self.file = file
        self.problem = problem
    }

    package var description: String { "\(file) \(problem)" }
}
