import AviaryStorage
import Glibc

/// A directory whose files get their place together, or not at all.
struct NewFolder {
    private struct File {
        let path: String
        let text: String
        let mode: mode_t
    }

    private var files: [File] = []

    /// - Parameters:
    ///   - path: below the directory.
    ///   - isSecret: only this user may read it.
    mutating func add(_ path: String, _ text: String, isSecret: Bool = false) {
        files.append(File(path: path, text: text, mode: isSecret ? 0o600 : 0o644))
    }

    /// - Parameter path: what is there already is not touched, and this throws.
    func write(to path: String) throws(StorageError) {
        let place = NewDirectory(path)
        if let found = NewDirectory.whatIsIn(place.path) {
            let reason = found == place.path ? "is a file" : "has \(found) in it"
            throw StorageError(.failed, "\(path) \(reason) already; nothing was written")
        }
        do throws(StorageError) {
            try make(place.temporaryPath)
            for folder in folders { try make("\(place.temporaryPath)/\(folder)") }
            for file in files {
                try FileText.write(
                    file.text, to: "\(place.temporaryPath)/\(file.path)", mode: file.mode)
            }
            try place.complete()
        } catch {
            remove(place.temporaryPath)
            throw error
        }
    }

    /// Each after the one that it is in.
    private var folders: [String] {
        var found: [String] = []
        for file in files {
            let parts = file.path.split(separator: "/").dropLast()
            for count in parts.indices.map({ $0 + 1 }) {
                let folder = parts.prefix(count).joined(separator: "/")
                if !found.contains(folder) { found.append(folder) }
            }
        }
        return found
    }

    private func make(_ path: String) throws(StorageError) {
        if unsafe mkdir(path, 0o755) != 0 { throw NewDirectory.failed("make \(path)") }
    }

    private func remove(_ root: String) {
        for file in files { unsafe unlink("\(root)/\(file.path)") }
        for folder in folders.reversed() { unsafe rmdir("\(root)/\(folder)") }
        unsafe rmdir(root)
    }
}

enum FileText {
    /// Makes a file, durably; one that is there is an error.
    static func write(_ text: String, to path: String, mode: mode_t) throws(StorageError) {
        let descriptor = unsafe open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode)
        guard descriptor >= 0 else { throw NewDirectory.failed("make \(path)") }
        defer { close(descriptor) }
        var rest = Array(text.utf8)[...]
        while !rest.isEmpty {
            let count = unsafe rest.withUnsafeBytes {
                unsafe Glibc.write(descriptor, $0.baseAddress, $0.count)
            }
            if count < 0 && errno == EINTR { continue }
            guard count > 0 else { throw NewDirectory.failed("write \(path)") }
            rest = rest.dropFirst(count)
        }
        if fsync(descriptor) != 0 { throw NewDirectory.failed("write \(path)") }
    }

    /// Puts a new text in a file's place at once, for this user only.
    static func replaceSecret(_ path: String, with text: String) throws(StorageError) {
        let temporary = "\(path).unfinished-\(getpid())"
        do throws(StorageError) {
            try write(text, to: temporary, mode: 0o600)
            if unsafe rename(temporary, path) != 0 {
                throw NewDirectory.failed("rename \(temporary) to \(path)")
            }
        } catch {
            unsafe unlink(temporary)
            throw error
        }
        try NewDirectory.syncParent(of: path)
    }
}
