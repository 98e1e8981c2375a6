/// The files of one directory, by name. The real implementation is `PosixFiles`; the simulator's
/// implementation can lose unsynced writes.
///
/// Offsets and sizes are in bytes.
package protocol FileSystem: ~Copyable {
    /// The directory's path, for messages. Two values have equal paths only if they refer to the
    /// same directory.
    var directory: String { get }
    /// The files in the directory, in no particular order.
    func list() throws(StorageError) -> [FileEntry]
    /// Returns fewer bytes than requested only at the end of the file.
    func read(_ file: String, at offset: Int, count: Int) throws(StorageError) -> [UInt8]
    /// Creates an empty file, truncating an existing one.
    mutating func create(_ file: String) throws(StorageError)
    mutating func write(_ bytes: RawSpan, to file: String, at offset: Int) throws(StorageError)
    /// Extends the file with zeros to at least this size, and allocates the space.
    mutating func extend(_ file: String, to size: Int) throws(StorageError)
    mutating func truncate(_ file: String, to size: Int) throws(StorageError)
    /// Returns when everything written to the file is durable.
    mutating func sync(_ file: String) throws(StorageError)
    /// Returns when the directory's entries are durable, if the file system supports that.
    mutating func syncDirectory() throws(StorageError)
    /// Replaces any existing file with the new name.
    mutating func rename(_ file: String, to name: String) throws(StorageError)
    mutating func remove(_ file: String) throws(StorageError)
    /// Closes the file. It may be written to again later.
    mutating func close(_ file: String) throws(StorageError)
}

package struct FileEntry: Hashable, Sendable {
    package let name: String
    package let size: Int

    package init(name: String, size: Int) {
        self.name = name
        self.size = size
    }
}

/// A storage failure, with its remedy.
package struct StorageError: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Code: Hashable, Sendable {
        /// A system call failed.
        case failed
        /// Another process holds the directory's lock.
        case inUse
        /// The file's contents are corrupt.
        case corrupt
        /// Required files are missing.
        case missing
        /// A file is in the wrong place.
        case misplaced
    }

    package let code: Code
    /// The failure, the file concerned, and the remedy.
    package let message: String
    /// The name of the file concerned, if any.
    package let file: String?
    /// The byte offset of the problem in the file.
    package let offset: Int?
    /// The error from the operating system or the decoder.
    package let cause: String?
    /// The disk is full, or the user's disk quota is exhausted.
    package let isOutOfSpace: Bool
    /// This user lacks a permission.
    package let isDenied: Bool

    package init(
        _ code: Code, _ message: String, file: String? = nil, offset: Int? = nil,
        cause: String? = nil, isOutOfSpace: Bool = false, isDenied: Bool = false
    ) {
        self.code = code
        self.message = message
        self.file = file
        self.offset = offset
        self.cause = cause
        self.isOutOfSpace = isOutOfSpace
        self.isDenied = isDenied
    }

    package var description: String { message }

    /// The advice for a member whose data is unusable.
    static func remedy(joiningWithout directory: String) -> String {
        "if a majority of the ensemble runs without this member, move \(directory) away, and the one "
            + "in dataLogDir if there is one, and start it again: its leader then sends it all data"
    }
}
