import AviaryStorage
import AviarySystem

/// A `version-2` that a running server has locked, and that somebody may delete all the same.
struct LockedDirectory: ~Copyable, Sendable {
    let path: String
    private var lock: DirectoryLock
    /// The lock keeps the directory open, so no other can get its inode.
    private var status: FileStatus

    init(_ files: borrowing PosixFiles) throws(StorageError) {
        let status = try Self.status(of: files.directory)
        self.init(files.directory, try DirectoryLock(files), status)
    }

    private init(_ path: String, _ lock: consuming DirectoryLock, _ status: FileStatus) {
        self.path = path
        self.lock = lock
        self.status = status
    }

    /// Creates and locks the directory again if it was deleted.
    ///
    /// - Throws: if its disk is no longer mounted there, or other files have taken its place.
    mutating func reclaim() throws(StorageError) {
        let nearest = Files.visibleAncestor(of: path)
        let found = try Self.status(of: nearest)
        if nearest == path, (found.device, found.inode) == (status.device, status.inode) { return }

        guard found.device == status.device, Files.names(in: path)?.isEmpty != false else {
            throw StorageError(
                .misplaced, "\(path) is no longer the directory that this server opened")
        }
        self = try LockedDirectory(PosixFiles(directory: path))
    }

    func names() throws(StorageError) -> [String] {
        guard let names = Files.names(in: path) else {
            throw StorageError(.failed, "cannot list \(path)")
        }
        return names
    }

    private static func status(of path: String) throws(StorageError) -> FileStatus {
        do { return try Files.status(of: path) } catch {
            throw StorageError(.failed, "cannot look at \(path): \(error)")
        }
    }
}
