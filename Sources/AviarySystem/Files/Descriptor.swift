import Glibc

/// An open file. Its owner closes it.
package struct Descriptor: Sendable {
    package enum Mode {
        case read
        /// Creates the file if needed, and keeps its contents.
        case write
        case overwrite
        case append
        /// Fails if the file exists.
        case createNew
    }

    package let rawValue: CInt

    package static let standardInput = Descriptor(rawValue: STDIN_FILENO)
    package static let standardOutput = Descriptor(rawValue: STDOUT_FILENO)
    package static let standardError = Descriptor(rawValue: STDERR_FILENO)

    /// - Parameter permissions: the mode of a new file, before the umask.
    package static func open(_ path: String, _ mode: Mode, permissions: UInt32 = 0o666)
        throws(Errno) -> Descriptor
    {
        let flags =
            switch mode {
            case .read: O_RDONLY
            case .write: O_WRONLY | O_CREAT
            case .overwrite: O_WRONLY | O_CREAT | O_TRUNC
            case .append: O_WRONLY | O_CREAT | O_APPEND
            case .createNew: O_WRONLY | O_CREAT | O_EXCL
            }
        return Descriptor(
            rawValue: try Errno.check { unsafe Glibc.open(path, flags | O_CLOEXEC, permissions) })
    }

    /// Opens a file without a name for reading and writing, in `TMPDIR` or `/tmp`.
    package static func temporary() throws(Errno) -> Descriptor {
        var name = Array("\(Environment["TMPDIR"] ?? "/tmp")/aviary-XXXXXX".utf8CString)
        let file = Descriptor(rawValue: try Errno.check { unsafe mkstemp(&name) })
        unsafe unlink(name)
        return file
    }

    package static func pipe() throws(Errno) -> (readEnd: Descriptor, writeEnd: Descriptor) {
        var ends: [CInt] = [0, 0]
        try Errno.check { unsafe Glibc.pipe(&ends) }
        for end in ends { try Errno.check { fcntl(end, F_SETFD, FD_CLOEXEC) } }
        return (Descriptor(rawValue: ends[0]), Descriptor(rawValue: ends[1]))
    }

    package var isTerminal: Bool { isatty(rawValue) == 1 }

    /// Whether a read would return within this time.
    package func isReadable(withinMilliseconds time: CInt) -> Bool {
        var request = pollfd(fd: rawValue, events: Int16(POLLIN), revents: 0)
        return unsafe poll(&request, 1, time) == 1
    }

    /// Performs one read. Returns no bytes at EOF.
    package func read(upTo count: Int) throws(Errno) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        bytes.removeLast(count - (try Errno.check { unsafe Glibc.read(rawValue, &bytes, count) }))
        return bytes
    }

    /// - Throws: `fileTooLarge` if there are more than `limit` bytes.
    package func readToEnd(limit: Int) throws(Errno) -> [UInt8] {
        var bytes: [UInt8] = []
        while case let piece = try read(upTo: 16 << 10), !piece.isEmpty {
            bytes += piece
            if bytes.count > limit { throw .fileTooLarge }
        }
        return bytes
    }

    /// Writes all bytes, and reports each piece that was written.
    package func write(_ bytes: [UInt8], wrote: (ArraySlice<UInt8>) -> Void = { _ in })
        throws(Errno)
    {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = try Errno.check {
                unsafe rest.withUnsafeBytes {
                    unsafe Glibc.write(rawValue, $0.baseAddress, $0.count)
                }
            }
            wrote(rest.prefix(count))
            rest = rest.dropFirst(count)
        }
    }

    /// - Throws: for a pipe or a terminal.
    package func rewind() throws(Errno) { try Errno.check { lseek(rawValue, 0, SEEK_SET) } }

    package func truncate(to size: Int) throws(Errno) {
        try Errno.check { ftruncate(rawValue, off_t(size)) }
    }
    package func sync() throws(Errno) { try Errno.check { fsync(rawValue) } }
    package func close() { Glibc.close(rawValue) }
}
