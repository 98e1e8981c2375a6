import AviaryStorage
import AviarySystem
import NIOCore
import Synchronization

/// The large body of a request, a snapshot, in a file. There is one at a time, until its request is answered.
final class Upload: Sendable {
    /// Snapshots take less, also of trees that fill the memory of large machines.
    private static let mostBytes = 64 << 30

    private struct State: ~Copyable, Sendable {
        var files: PosixFiles
        var size = 0
        /// Why not all of it is there.
        var error: StorageError?
        var isOver = false
    }

    private let state: Mutex<State>
    private let directory: String
    private let place: UploadPlace

    /// - Parameter compression: of the snapshot, which its first bytes tell.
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

    /// Makes room for the next; nothing of this one is needed any more.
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
                if state.size + bytes.readableBytes > Self.mostBytes {
                    throw StorageError(.failed, "the snapshot is too large")
                }
                try state.files.write(
                    bytes.readableBytesSpan, to: Self.name(.none), at: state.size)
                state.size += bytes.readableBytes
            } catch {
                state.error = error
                // The room may be what the log needs.
                try? state.files.remove(Self.name(.none))
            }
        }
    }

    /// A directory with nothing but the snapshot.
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

/// Where uploads go, one at a time.
final class UploadPlace: Sendable {
    fileprivate let directory: String
    private let isTaken = Mutex(false)

    init(below dataDir: String) {
        directory = Self.directory(below: dataDir)
    }

    private static func directory(below dataDir: String) -> String { "\(dataDir)/upload" }

    /// A server that was killed has left its last one. To be called before there can be another.
    static func clear(below dataDir: String) { Upload.clear(directory(below: dataDir)) }

    /// Nil: there is one, or none can be written.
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
