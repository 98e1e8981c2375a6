import AviaryStorage
import AviarySystem
import NIOCore
import Synchronization

/// An uploaded snapshot, stored in a file until its request is answered. Only one exists at a time.
final class Upload: Sendable {
    /// The upload limit, which is larger than any snapshot, even of a tree that fills a large
    /// machine's memory.
    private static let maximumBytes = 64 << 30

    private struct State: ~Copyable, Sendable {
        var files: PosixFiles
        var size = 0
        /// Why the upload is incomplete.
        var error: StorageError?
        var isOver = false
    }

    private let state: Mutex<State>
    private let directory: String
    private let place: UploadPlace

    /// - Parameter compression: the snapshot's compression, detected from its first bytes.
    private static func name(_ compression: SnapshotCompression) -> String {
        "snapshot.0" + compression.suffix
    }

    fileprivate init(at place: UploadPlace) throws(StorageError) {
        self.place = place
        var files = try PosixFiles(directory: place.directory)
        files.creationMode = 0o600
        directory = files.directory
        state = Mutex(State(files: files))
        try state.withLock { state throws(StorageError) in
            try state.files.create(Self.name(.none))
        }
    }

    deinit { end() }

    /// Deletes the upload, and allows the next upload.
    func end() {
        let isFirst = state.withLock { state in
            defer { state.isOver = true }
            return !state.isOver
        }
        guard isFirst else { return }
        Self.clear(directory)
        place.leave()
    }

    fileprivate static func clear(_ directory: String) {
        for compression in SnapshotCompression.allCases {
            try? Files.remove("\(directory)/\(name(compression))")
        }
        try? Files.remove(directory)
    }

    func append(_ bytes: ByteBuffer) {
        state.withLock { state in
            if state.error != nil { return }
            do throws(StorageError) {
                if state.size + bytes.readableBytes > Self.maximumBytes {
                    throw StorageError(.failed, "the snapshot is too large")
                }
                try state.files.write(
                    bytes.readableBytesSpan, to: Self.name(.none), at: state.size)
                state.size += bytes.readableBytes
            } catch {
                state.error = error
                // Free the disk space, which the log may need.
                try? state.files.remove(Self.name(.none))
            }
        }
    }

    /// A directory that contains only the snapshot.
    func files() throws(StorageError) -> ReadOnlyFiles<PosixFiles> {
        try state.withLock { state throws(StorageError) in
            if let error = state.error { throw error }
            let name = Self.name(.none)
            let start = try state.files.read(name, at: 0, count: 8)
            try state.files.close(name)
            let compression = SnapshotCompression(startingWith: start)
            if compression != .none {
                try state.files.rename(name, to: Self.name(compression))
            }
        }
        return ReadOnlyFiles(try PosixFiles(reading: directory)) { _ in }
    }
}

/// The directory for uploads, which admits one upload at a time.
final class UploadPlace: Sendable {
    fileprivate let directory: String
    private let isTaken = Mutex(false)

    init(below dataDir: String) {
        directory = Self.directory(below: dataDir)
    }

    private static func directory(below dataDir: String) -> String { "\(dataDir)/upload" }

    /// Removes an upload left by a server that was killed. Call before accepting uploads.
    static func clear(below dataDir: String) { Upload.clear(directory(below: dataDir)) }

    /// Starts an upload. Returns nil if another upload is in progress or the file cannot be
    /// created.
    func begin() -> Upload? {
        let isFree = isTaken.withLock { isTaken in
            defer { isTaken = true }
            return !isTaken
        }
        guard isFree else { return nil }
        do throws(StorageError) {
            return try Upload(at: self)
        } catch {
            leave()
            return nil
        }
    }

    fileprivate func leave() { isTaken.withLock { $0 = false } }
}
