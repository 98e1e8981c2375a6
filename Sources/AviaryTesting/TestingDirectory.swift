import FoundationEssentials

/// A unique temporary directory.
struct TestingDirectory: Sendable {
    let path: String

    init() throws {
        let url = FileManager.default.temporaryDirectory
            .appending(path: "aviary-testing-\(UUID().uuidString)")
        do {
            try FileManager.default.createDirectory(at: url, withIntermediateDirectories: true)
        } catch {
            throw TestingError(
                "cannot make \(url.path) for a server's data: \(error); free disk space there, or "
                    + "set TMPDIR to a directory that can be written")
        }
        path = url.path
    }

    func remove() throws {
        try FileManager.default.removeItem(atPath: path)
    }
}
