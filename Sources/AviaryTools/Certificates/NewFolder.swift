import AviaryCommandLine
import AviaryStorage
import AviarySystem
import AviaryWire

/// A directory that is created atomically, with all its files.
struct NewFolder {
    private struct File {
        let path: String
        let text: String
        let isSecret: Bool
    }

    private var files: [File] = []

    /// - Parameters:
    ///   - path: relative to the directory.
    ///   - isSecret: only this user may read it.
    mutating func add(_ path: String, _ text: String, isSecret: Bool = false) {
        files.append(File(path: path, text: text, isSecret: isSecret))
    }

    /// - Parameter path: if it is a file or is not empty, it is left untouched and this throws.
    func write(to path: String) throws(StorageError) {
        let place = NewDirectory(path)
        if let found = NewDirectory.whatIsIn(place.path) {
            let reason = found == place.path ? "is a file" : "has \(found) in it"
            throw StorageError(.failed, "\(path) \(reason) already; nothing was written")
        }
        do throws(StorageError) {
            try make(place.temporaryPath)
            for folder in folders {
                try make("\(place.temporaryPath)/\(folder)", isDataDir: isDataDir(folder))
            }
            for file in files {
                try FileText.write(
                    file.text, to: "\(place.temporaryPath)/\(file.path)", isSecret: file.isSecret)
            }
            try place.complete()
        } catch {
            remove(place.temporaryPath)
            throw error
        }
    }

    /// The subdirectories to create, parents before their children.
    private var folders: [String] {
        files.flatMap { file -> [String] in
            let parts = file.path.split(separator: "/").dropLast()
            return parts.indices.map { parts[...$0].joined(separator: "/") }
        }.uniqued()
    }

    private func isDataDir(_ folder: String) -> Bool {
        files.contains { $0.path == "\(folder)/myid" }
    }

    private func make(_ path: String, isDataDir: Bool = false) throws(StorageError) {
        let mode = isDataDir ? PosixFiles.dataDirectoryMode : 0o755
        try attempt("make \(path)") { try Files.makeDirectory(path, mode: mode) }
    }

    private func remove(_ root: String) {
        for path in files.map(\.path) + folders.reversed() + [""] {
            try? Files.remove("\(root)/\(path)")
        }
    }
}
