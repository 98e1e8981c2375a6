package import AviaryStorage
import AviarySystem

/// Durable changes to small text files.
package enum FileText {
    /// Reads a text file. Returns nil if the file does not exist.
    package static func read(_ path: String) throws(StorageError) -> String? {
        do throws(TextFileError) {
            return try readTextFile(path, mayBeLatin1: true)
        } catch {
            if error.isMissing { return nil }
            throw StorageError(.failed, "\(path) \(error.reason)")
        }
    }

    /// Fails if the file exists.
    ///
    /// - Parameter isSecret: only this user may read it.
    package static func write(_ text: String, to path: String, isSecret: Bool) throws(StorageError)
    {
        try write(Array(text.utf8), to: path, isSecret: isSecret)
    }

    package static func write(_ bytes: [UInt8], to path: String, isSecret: Bool)
        throws(StorageError)
    {
        let file = try attempt("make \(path)") {
            try Descriptor.open(path, .createNew, permissions: isSecret ? 0o600 : 0o644)
        }
        defer { file.close() }
        try attempt("write \(path)") {
            try file.write(bytes)
            try file.sync()
        }
    }

    /// Creates or replaces a file atomically. A replaced file keeps its owner, group and mode,
    /// since a server may need to read it. However, a secret file is never left world-readable.
    package static func replace(_ path: String, with text: String, isSecret: Bool = false)
        throws(StorageError)
    {
        let temporary = "\(path).unfinished-\(OwnProcess.id)"
        do throws(StorageError) {
            try write(text, to: temporary, isSecret: isSecret)
            if let old = try? Files.status(of: path) {
                try attempt("keep the owner and mode of \(path)") {
                    let new = try Files.status(of: temporary)
                    if (old.owner, old.group) != (new.owner, new.group) {
                        try Files.setOwner(of: temporary, like: old)
                    }
                    try Files.setMode(old.mode & (isSecret ? 0o660 : 0o666), of: temporary)
                }
            }
            try rename(temporary, to: path)
        } catch {
            try? Files.remove(temporary)
            throw error
        }
    }

    package static func rename(_ path: String, to other: String) throws(StorageError) {
        try attempt("rename \(path) to \(other)") { try Files.rename(path, to: other) }
        try NewDirectory.syncParent(of: other)
    }

    package static func remove(_ path: String) throws(StorageError) {
        try attempt("remove \(path)") { try Files.remove(path) }
        try NewDirectory.syncParent(of: path)
    }
}
