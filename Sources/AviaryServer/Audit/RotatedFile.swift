import AviarySystem

/// A log file that is rotated by size: `name`, `name.1`, and so on, with the oldest last.
///
/// Source: the appender RFAAUDIT of ZooKeeper's logback.xml, 3.9.5: ten files of 10 MB.
struct RotatedFile: Sendable {
    private static let maximumBytes = 10 << 20
    private static let oldFiles = 10

    private let path: String
    private var descriptor: Descriptor
    private var inode: UInt64?
    /// Whether the last write failed in the middle of a line.
    private var isTorn = false

    init(_ path: String) throws(Errno) {
        self.path = path
        descriptor = try Self.open(path)
        inode = try? Files.status(of: path).inode
    }

    mutating func append(_ text: String) throws(Errno) {
        let status = try? Files.status(of: path)
        if status?.inode != inode {
            // Another program, such as logrotate, has moved or deleted the file.
            try reopen()
        } else if let size = status?.size, size > 0, size + text.utf8.count > Self.maximumBytes {
            try rotate()
        }
        let descriptor = descriptor
        try descriptor.write(Array(((isTorn ? "\n" : "") + text).utf8)) {
            isTorn = $0.last != UInt8(ascii: "\n")
        }
    }

    private mutating func rotate() throws(Errno) {
        let path = Files.canonical(path) ?? path
        for number in stride(from: Self.oldFiles - 1, to: 0, by: -1) {
            try? Files.rename("\(path).\(number)", to: "\(path).\(number + 1)")
        }
        try? Files.rename(path, to: "\(path).1")
        try reopen()
    }

    /// Opens the file at `path` again. On failure, the old file is not used as a fallback: it may
    /// have been deleted, and lines written to it would be lost.
    private mutating func reopen() throws(Errno) {
        let next = try Self.open(path)
        descriptor.close()
        descriptor = next
        inode = try? Files.status(of: path).inode
    }

    private static func open(_ path: String) throws(Errno) -> Descriptor {
        try Descriptor.open(path, .append, permissions: 0o640)
    }
}
