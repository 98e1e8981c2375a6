/// Why a file with certificates, keys or revocations cannot be used, and how to fix it.
package struct TLSFileError: Error, Hashable, CustomStringConvertible {
    package let file: String
    /// Continues a sentence that starts with the file's name.
    package let problem: String
    /// This user lacks a permission, which another may have.
    package let isDenied: Bool

    package init(_ file: String, _ problem: String, isDenied: Bool = false) {
        self.file = file
        self.problem = problem
        self.isDenied = isDenied
    }

    package var description: String { "\(file) \(problem)" }
}
