import CGlibc
import Glibc

/// What is in directories, and who writes there.
package enum Listing {
    /// Sorted; nil if the directory cannot be read.
    package static func names(in path: String) -> [String]? {
        guard let handle = unsafe opendir(path) else { return nil }
        defer { unsafe closedir(handle) }
        var names: [String] = []
        while let entry = unsafe readdir(handle) {
            let name = unsafe withUnsafePointer(to: &entry.pointee.d_name) { pointer in
                unsafe pointer.withMemoryRebound(to: CChar.self, capacity: 256) {
                    unsafe String(cString: $0)
                }
            }
            if name != "." && name != ".." { names.append(name) }
        }
        return names.sorted()
    }

    /// The number of another process that has a file below a directory open to write. Those of other
    /// users may be hidden.
    ///
    /// - Parameter directory: its canonical path.
    package static func writer(below directory: String) -> Int? {
        let own = Int(getpid())
        return (names(in: "/proc") ?? []).compactMap { Int($0) }.first { process in
            if process == own { return false }
            let folder = "/proc/\(process)/fd"
            return (names(in: folder) ?? []).contains { isWritten("\(folder)/\($0)", directory) }
        }
    }

    /// A link to an open file has the rights that the file was opened with.
    private static func isWritten(_ link: String, _ directory: String) -> Bool {
        var file = aviary_file()
        guard unsafe aviary_look(AT_FDCWD, link, AT_SYMLINK_NOFOLLOW, &file) == 0,
            file.mode & S_IWUSR != 0
        else { return false }
        guard let target = unsafe realpath(link, nil) else { return false }
        defer { unsafe free(target) }
        return unsafe String(cString: target).hasPrefix("\(directory)/")
    }
}
