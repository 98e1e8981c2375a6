import CGlibc
import Glibc

package struct FileStatus: Sendable {
    package let device: UInt64
    package let inode: UInt64
    package let size: Int
    /// The modification time in seconds since 1970.
    package let modified: Int64
    package let mode: UInt32
    package let owner: UInt32
    package let group: UInt32
    package let isDirectory: Bool
}

package enum FileKind: Hashable {
    case file
    case directory
    case absent

    package init(_ path: String) {
        self = (try? Files.status(of: path)).map { $0.isDirectory ? .directory : .file } ?? .absent
    }
}

/// Operations on paths.
package enum Files {
    package static func exists(_ path: String) -> Bool { unsafe access(path, F_OK) == 0 }

    /// Unlike `!exists`, this is false if a permission or a disk error hides the path.
    package static func isAbsent(_ path: String) -> Bool {
        unsafe access(path, F_OK) != 0 && errno == ENOENT
    }

    /// The path itself, or the nearest directory above it that this user can see.
    package static func visibleAncestor(of path: String) -> String {
        let parent = directory(of: path)
        return exists(path) || parent == path ? path : visibleAncestor(of: parent)
    }

    /// The directory that contains a path: `.` for a bare name, and `/` for the root and its entries.
    /// Only the text counts, so links are not resolved, and a trailing slash is not ignored.
    package static func directory(of path: String) -> String {
        let prefix = directoryPrefix(of: path)
        if prefix.isEmpty { return "." }
        return prefix == "/" ? prefix : String(prefix.dropLast())
    }

    /// The text to put before a name, for a file beside this path. It is empty, or ends with a slash.
    package static func directoryPrefix(of path: String) -> String {
        path.lastIndex(of: "/").map { String(path[...$0]) } ?? ""
    }

    package static func status(of path: String, followsLinks: Bool = true) throws(Errno)
        -> FileStatus
    {
        var file = aviary_file()
        try Errno.check {
            unsafe aviary_look(AT_FDCWD, path, followsLinks ? 0 : AT_SYMLINK_NOFOLLOW, &file)
        }
        return FileStatus(
            device: file.device, inode: file.inode, size: Int(file.size), modified: file.modified,
            mode: file.mode,
            owner: file.owner, group: file.group, isDirectory: file.is_directory != 0)
    }

    /// The sorted names of a directory's entries; nil if the directory cannot be read.
    package static func names(in directory: String) -> [String]? {
        guard let handle = unsafe opendir(directory) else { return nil }
        defer { unsafe closedir(handle) }
        var names: [String] = []
        while let entry = unsafe readdir(handle) { names.append(unsafe name(of: entry)) }
        return names.filter { $0 != "." && $0 != ".." }.sorted()
    }

    /// The number of a directory's entries, without `.` and `..`; nil if it cannot be read.
    package static func entryCount(in directory: String) -> Int? {
        guard let handle = unsafe opendir(directory) else { return nil }
        defer { unsafe closedir(handle) }

        var count = 0
        while unsafe readdir(handle) != nil { count += 1 }
        return max(0, count - 2)
    }

    /// Reads an entry's name in place, because the entry may be shorter than `dirent` and so must
    /// not be copied.
    static func name(of entry: UnsafeMutablePointer<dirent>) -> String {
        unsafe withUnsafePointer(to: &entry.pointee.d_name) { pointer in
            unsafe pointer.withMemoryRebound(to: CChar.self, capacity: 256) {
                unsafe String(cString: $0)
            }
        }
    }

    /// The total size of the files in a directory; 0 if it cannot be read.
    package static func size(ofDirectory path: String) -> Int {
        (names(in: path) ?? []).reduce(0) { $0 + ((try? status(of: "\(path)/\($1)").size) ?? 0) }
    }

    /// The free and total bytes of the file system that holds a path.
    package static func space(at path: String) -> (free: Int, size: Int)? {
        var system = statvfs()
        guard unsafe statvfs(path, &system) == 0 else { return nil }
        return (Int(system.f_bavail * system.f_frsize), Int(system.f_blocks * system.f_frsize))
    }

    /// The absolute path without symbolic links; nil if the path cannot be resolved.
    package static func canonical(_ path: String) -> String? {
        guard let real = unsafe realpath(path, nil) else { return nil }
        defer { unsafe free(real) }
        return unsafe String(cString: real)
    }

    package static func read(_ path: String, limit: Int) throws(Errno) -> [UInt8] {
        let file = try Descriptor.open(path, .read)
        defer { file.close() }
        return try file.readToEnd(limit: limit)
    }

    /// Throws what opening the file for appending would, without creating it.
    package static func checkAppendable(_ path: String) throws(Errno) {
        if FileKind(path) == .directory { throw Errno(EISDIR) }
        // With the slash, a parent that is a file fails.
        let parent = directory(of: path) + "/"
        try Errno.check { unsafe access(exists(path) ? path : parent, W_OK) }
    }

    /// Throws what reading, or also writing, an existing path would.
    package static func checkAccess(to path: String, forWriting: Bool = false) throws(Errno) {
        let rights = R_OK | (forWriting ? W_OK : 0) | (FileKind(path) == .directory ? X_OK : 0)
        try Errno.check { unsafe access(path, rights) }
    }

    /// Creates a file in the directory, writes to it, and discards it. Where the file system allows, it
    /// has no name, so that a program that is copying the directory sees no change.
    package static func probe(directory: String, syncs: Bool) throws(Errno) {
        var file = Descriptor(rawValue: unsafe aviary_open_unnamed(directory))
        if file.rawValue < 0 {
            let path = "\(directory)/.probe"
            file = try Descriptor.open(path, .overwrite)
            unsafe unlink(path)
        }
        defer { file.close() }
        try file.write([0])
        if syncs { try file.sync() }
    }

    package static func makeDirectory(_ path: String, mode: UInt32) throws(Errno) {
        try Errno.check { unsafe mkdir(path, mode) }
    }
    package static func rename(_ path: String, to other: String) throws(Errno) {
        try Errno.check { unsafe Glibc.rename(path, other) }
    }
    /// Removes a file or an empty directory.
    package static func remove(_ path: String) throws(Errno) {
        try Errno.check { unsafe Glibc.remove(path) }
    }
    package static func setMode(_ mode: UInt32, of path: String) throws(Errno) {
        try Errno.check { unsafe chmod(path, mode) }
    }

    package static func setOwner(of path: String, like model: FileStatus) throws(Errno) {
        try Errno.check { unsafe chown(path, model.owner, model.group) }
    }
}
