import CGlibc
import Glibc

/// A file for lines that is put aside when it is long: `name`, `name.1`, and so on, the oldest last.
///
/// Source: the appender RFAAUDIT of ZooKeeper's logback.xml, 3.9.5: ten files of 10 MB.
package struct RotatedFile: Sendable {
    private static let longest = 10 << 20
    private static let oldFiles = 10

    private let path: String
    private var descriptor: CInt
    private var inode: UInt64?
    /// A write failed in the middle of a line.
    private var isTorn = false

    package init(_ path: String) throws(TextFileError) {
        self.path = path
        descriptor = Self.open(path)
        if descriptor < 0 { throw TextFileError(reason: "cannot be written: \(Self.lastError)") }
        inode = Self.inode(of: path)
    }

    /// - Returns: why it failed; nil: it did not.
    package mutating func append(_ text: String) -> String? {
        let size = Int(lseek(descriptor, 0, SEEK_END))
        if Self.inode(of: path) != inode {
            // Another program, such as logrotate, has moved or deleted it.
            if let error = reopen() { return error }
        } else if size > 0, size + text.utf8.count > Self.longest {
            if let error = rotate() { return error }
        }
        var rest = Array(((isTorn ? "\n" : "") + text).utf8)[...]
        while !rest.isEmpty {
            let count = unsafe rest.withUnsafeBytes { bytes in
                unsafe write(descriptor, bytes.baseAddress, bytes.count)
            }
            if count < 0 && errno == EINTR { continue }
            guard count >= 0 else { return Self.lastError }
            isTorn = rest.prefix(count).last != UInt8(ascii: "\n")
            rest = rest.dropFirst(count)
        }
        return nil
    }

    private mutating func rotate() -> String? {
        let path = PosixFiles.resolved(path)
        for number in stride(from: Self.oldFiles - 1, to: 0, by: -1) {
            _ = unsafe rename("\(path).\(number)", "\(path).\(number + 1)")
        }
        _ = unsafe rename(path, "\(path).1")
        return reopen()
    }

    private mutating func reopen() -> String? {
        let next = Self.open(path)
        // The old file may have been deleted, so lines written to it would not count.
        guard next >= 0 else { return Self.lastError }
        close(descriptor)
        descriptor = next
        inode = Self.inode(of: path)
        return nil
    }

    private static func inode(of path: String) -> UInt64? {
        var file = aviary_file()
        return unsafe aviary_look(AT_FDCWD, path, 0, &file) == 0 ? file.inode : nil
    }

    private static func open(_ path: String) -> CInt {
        unsafe Glibc.open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o640)
    }

    private static var lastError: String { unsafe String(cString: strerror(errno)) }
}
