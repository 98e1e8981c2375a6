package import AviaryStorage
import AviaryWire
import CGlibc
import Glibc

/// A `FileSystem` backed by one real directory.
package struct PosixFiles: FileSystem, ~Copyable, Sendable {
    /// The directory's absolute path, without symbolic links.
    package let directory: String
    /// The mode of new files, before the umask.
    package var creationMode: UInt32 = 0o666
    /// The files that are open for writing.
    private var written: [String: WrittenFile] = [:]

    /// The mode of a new `version-2`, which has every node regardless of its ACL. The group keeps its
    /// access, for a sidecar.
    private static let versionDirectoryMode: UInt32 = 0o750
    /// The mode of a new `dataDir` or `dataLogDir`. Other users can reach `myid`, which `config check` reads.
    package static let dataDirectoryMode: UInt32 = 0o751

    /// Creates the directory and its parents if they are missing. A `version-2`, also under its temporary
    /// name, and the directory around it get the modes above.
    package init(directory: String) throws(StorageError) {
        self.directory = try Self.usableDirectory(directory)
    }

    /// For read-only use: creates nothing, and needs no write permission.
    package init(reading directory: String) throws(StorageError) {
        self.directory = try Self.canonicalPath(
            directory, rights: R_OK | X_OK,
            remedy: "name an existing, readable directory")
    }

    deinit {
        for file in written.values { Glibc.close(file.descriptor) }
    }

    package func list() throws(StorageError) -> [FileEntry] {
        guard let handle = unsafe opendir(directory) else { throw failed("list", "") }
        defer { unsafe closedir(handle) }
        var entries: [FileEntry] = []
        while true {
            errno = 0
            guard let entry = unsafe readdir(handle) else {
                if errno != 0 { throw failed("list", "") }
                return entries
            }
            let name = unsafe Files.name(of: entry)
            var file = aviary_file()
            if unsafe aviary_look(dirfd(handle), name, 0, &file) != 0 {
                // The file was removed after it was listed.
                if errno == ENOENT { continue }
                throw failed("look at", name)
            }
            if file.is_regular != 0 {
                entries.append(FileEntry(name: name, size: Int(file.size)))
            }
        }
    }

    package func read(
        _ file: String, at offset: Int, count: Int
    ) throws(StorageError) -> [UInt8] {
        let descriptor = unsafe open(path(file), O_RDONLY | O_CLOEXEC)
        if descriptor < 0 { throw failed("open", file) }
        defer { Glibc.close(descriptor) }
        var code: CInt = 0
        let bytes = unsafe [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
            filled = 0
            while filled < count {
                let rest = unsafe UnsafeMutableRawBufferPointer(
                    rebasing: UnsafeMutableRawBufferPointer(buffer)[filled...])
                let result = unsafe pread(
                    descriptor, rest.baseAddress, rest.count, off_t(offset + filled))
                if result == 0 { return }
                if result < 0 {
                    if errno == EINTR { continue }
                    code = errno
                    return
                }
                filled += result
            }
        }
        if code != 0 {
            throw StorageError(code, "cannot read \(path(file))", "check the disk", file: file)
        }
        return bytes
    }

    package mutating func create(_ file: String) throws(StorageError) {
        try close(file)
        let flags = O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC
        var descriptor = unsafe open(path(file), flags, creationMode)
        // If another user's file cannot be opened, unlink and recreate it, which needs only a
        // writable directory.
        if descriptor < 0, errno == EACCES {
            _ = unsafe unlink(path(file))
            descriptor = unsafe open(path(file), flags, creationMode)
        }
        if descriptor < 0 { throw failed("create", file) }
        written[file] = WrittenFile(descriptor)
    }

    package mutating func write(
        _ bytes: RawSpan, to file: String, at offset: Int
    ) throws(StorageError) {
        let descriptor = try descriptor(of: file)
        let code: CInt = unsafe bytes.withUnsafeBytes { buffer in
            var written = 0
            while written < buffer.count {
                let rest = unsafe UnsafeRawBufferPointer(rebasing: buffer[written...])
                let result = unsafe pwrite(
                    descriptor, rest.baseAddress, rest.count, off_t(offset + written))
                if result < 0 {
                    if errno == EINTR { continue }
                    return errno
                }
                written += result
            }
            return 0
        }
        if code != 0 {
            throw StorageError(
                code, "cannot write \(path(file))", "free disk space or check the disk", file: file)
        }
        written[file]?.wrote(bytes.byteCount, at: offset)
    }

    package mutating func extend(_ file: String, to size: Int) throws(StorageError) {
        let descriptor = try descriptor(of: file)
        let end = lseek(descriptor, 0, SEEK_END)
        if end < 0 { throw failed("look at", file) }
        if size <= end { return }
        while true {
            let code = aviary_fallocate(descriptor, Int64(end), Int64(size - Int(end)))
            if code == EINTR { continue }
            // If `fallocate` fails, fall back to a sparse file. A later write then reports a full
            // disk.
            if code == 0 || ftruncate(descriptor, off_t(size)) == 0 { return }
            throw StorageError(
                code, "cannot reserve \(size) bytes for \(path(file))",
                "free disk space, or set a smaller preAllocSize", file: file)
        }
    }

    package mutating func truncate(_ file: String, to size: Int) throws(StorageError) {
        if ftruncate(try descriptor(of: file), off_t(size)) != 0 { throw failed("truncate", file) }
    }

    package mutating func sync(_ file: String) throws(StorageError) {
        if let open = written[file] {
            try sync(open.descriptor, file)
            written[file]?.synced()
            return
        }
        // `fdatasync` works on any descriptor of the file, so a read-only one suffices.
        let descriptor = unsafe open(path(file), O_RDONLY | O_CLOEXEC)
        if descriptor < 0 { throw failed("open", file) }
        defer { Glibc.close(descriptor) }
        try sync(descriptor, file)
    }

    private func sync(_ descriptor: CInt, _ file: String) throws(StorageError) {
        while fdatasync(descriptor) != 0 {
            if errno != EINTR { throw failed("sync", file) }
        }
    }

    package mutating func syncDirectory() throws(StorageError) {
        _ = try Self.syncDirectory(directory)
    }

    /// Whether the file system supports fsync on a directory, which fsync(2) leaves optional. If it
    /// does not, a file created or renamed shortly before a power failure may be lost.
    package func canSyncDirectory() throws(StorageError) -> Bool {
        try Self.syncDirectory(directory)
    }

    package mutating func rename(_ file: String, to name: String) throws(StorageError) {
        try close(file)
        if unsafe Glibc.rename(path(file), path(name)) != 0 { throw failed("rename", file) }
    }

    package mutating func remove(_ file: String) throws(StorageError) {
        try close(file)
        if unsafe unlink(path(file)) != 0 { throw failed("remove", file) }
    }

    package mutating func close(_ file: String) throws(StorageError) {
        guard let closed = written.removeValue(forKey: file) else { return }
        if Glibc.close(closed.descriptor) != 0 { throw failed("close", file) }
    }

    /// Atomically replaces a file that the operator manages. A symbolic link to it is preserved.
    /// The new file gets the mode of `model`, and also the owner of `model` if this process may set
    /// the owner.
    package static func replace(_ path: String, with text: String, like model: String)
        throws(StorageError)
    {
        let target = Files.canonical(path) ?? path
        let name = String(target.split(separator: "/").last ?? "")
        var files = try PosixFiles(directory: target.dropLast(name.count) + ".")
        var old = aviary_file()
        guard unsafe aviary_look(AT_FDCWD, model, 0, &old) == 0 else {
            throw files.failed("look at", name)
        }
        files.creationMode = 0o600
        try files.replace(name, with: text) { files, unfinished throws(StorageError) in
            let descriptor = try files.descriptor(of: unfinished)
            let hasGroup =
                fchown(descriptor, old.owner, old.group) == 0
                || fchown(descriptor, .max, old.group) == 0
            // If the group cannot be preserved, copy the "other" permission bits to the group bits,
            // so that the new group gains no extra access.
            let mode = hasGroup ? old.mode & 0o777 : old.mode & 0o707 | (old.mode & 0o7) << 3
            if fchmod(descriptor, mode) != 0 { throw files.failed("set the mode of", unfinished) }
        }
    }

    // MARK: Helpers

    private func path(_ file: String) -> String {
        file.isEmpty ? directory : "\(directory)/\(file)"
    }

    private mutating func descriptor(of file: String) throws(StorageError) -> CInt {
        if let open = written[file] { return open.descriptor }
        let descriptor = unsafe open(path(file), O_RDWR | O_CLOEXEC)
        if descriptor < 0 { throw failed("open", file) }
        written[file] = WrittenFile(descriptor)
        return descriptor
    }

    private func failed(_ operation: String, _ file: String) -> StorageError {
        StorageError(
            errno, "cannot \(operation) \(path(file))", "check the disk and the file permissions",
            file: file)
    }

    private static func makeDirectory(_ directory: String) throws(StorageError) {
        var made = directory.hasPrefix("/") ? "/" : ""
        let parts = directory.split(separator: "/")
        let holdsData = parts.last?.hasPrefix(Recovery.versionDirectory) == true
        for (index, part) in parts.enumerated() {
            let dataMode = index == parts.count - 1 ? versionDirectoryMode : dataDirectoryMode
            let mode = holdsData && index >= parts.count - 2 ? dataMode : 0o777
            let parent = made.isEmpty ? "." : made
            made += made.isEmpty || made.hasSuffix("/") ? "\(part)" : "/\(part)"
            if unsafe mkdir(made, mode) == 0 {
                _ = try syncDirectory(parent)
            } else if errno != EEXIST {
                throw StorageError(
                    errno, "cannot make the directory \(made)",
                    "make it, or name another with dataDir")
            }
        }
    }

    /// Makes the directory's entries durable.
    ///
    /// - Returns: false if the file system cannot fsync a directory.
    private static func syncDirectory(_ path: String) throws(StorageError) -> Bool {
        let descriptor = unsafe open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        if descriptor < 0 { throw StorageError(errno, "cannot open \(path)", "check its rights") }
        defer { Glibc.close(descriptor) }
        if fsync(descriptor) == 0 { return true }
        if errno == EINVAL || errno == EOPNOTSUPP { return false }
        throw StorageError(errno, "cannot sync \(path)", "check the disk")
    }

    /// Creates the directory if necessary, checks that it is writable, and returns its canonical
    /// path.
    private static func usableDirectory(_ directory: String) throws(StorageError) -> String {
        try makeDirectory(directory)
        return try canonicalPath(
            directory, rights: R_OK | W_OK | X_OK,
            remedy: "give the server's user write permission there")
    }

    private static func canonicalPath(
        _ directory: String, rights: CInt, remedy: String
    ) throws(StorageError) -> String {
        guard unsafe access(directory, rights) == 0, let path = Files.canonical(directory)
        else { throw StorageError(errno, "cannot use the directory \(directory)", remedy) }
        return path
    }
}

extension StorageError {
    /// - Parameter code: the errno value.
    init(_ code: CInt, _ what: String, _ remedy: String, file: String? = nil) {
        let reason = Errno(code).description
        self.init(
            .failed, "\(what): \(reason); \(remedy)", file: file == "" ? nil : file, cause: reason,
            isOutOfSpace: code == ENOSPC || code == EDQUOT, isDenied: code == EACCES)
    }
}
