import AviarySystem
import AviaryWire

/// The input file of an import, which is read line by line in several passes.
final class ExportFile<Failure: Error> {
    struct Line {
        let number: Int
        let bytes: ArraySlice<UInt8>
    }

    private let maximumLineByteCount: Int
    private static var pieceByteCount: Int { 256 << 10 }

    let name: String
    private let failure: (String) -> Failure
    private let descriptor: Descriptor
    private var buffer: [UInt8] = []
    /// Where the next line starts in `buffer`.
    private var start = 0
    private var lineNumber = 0

    /// - Parameters:
    ///   - maximumLineByteCount: the default is enough for a value of 1 MiB, even if every byte is
    ///     escaped and repeated in base64.
    ///   - failure: makes an error from its message.
    init(
        _ name: String, maximumLineByteCount: Int = 16 << 20, failure: @escaping (String) -> Failure
    ) throws(Failure) {
        (self.name, self.maximumLineByteCount, self.failure) = (name, maximumLineByteCount, failure)
        do throws(Errno) {
            descriptor = try Self.rewindable(try Descriptor.open(name, .read))
        } catch {
            throw failure("cannot read \(name): \(error)")
        }
    }

    deinit { descriptor.close() }

    /// Returns a seekable descriptor, copying a pipe's contents to a temporary file.
    private static func rewindable(_ source: Descriptor) throws(Errno) -> Descriptor {
        if (try? source.rewind()) != nil { return source }
        defer { source.close() }
        let copy = try Descriptor.temporary()
        do {
            while case let piece = try source.read(upTo: pieceByteCount), !piece.isEmpty {
                try copy.write(piece)
            }
        } catch {
            copy.close()
            throw error
        }
        return copy
    }

    func rewind() throws(Failure) {
        (buffer, start, lineNumber) = ([], 0, 0)
        do { try descriptor.rewind() } catch { throw failure("cannot read \(name): \(error)") }
    }

    /// The next line that is not blank; nil at the end.
    func next() throws(Failure) -> Line? {
        while var bytes = try nextBytes() {
            lineNumber += 1
            if lineNumber == 1 {
                if bytes.prefix(4).contains(0) || bytes.starts(with: [0xFF, 0xFE]) {
                    throw failure("\(name) is not UTF-8 text; save it as UTF-8, or unpack it")
                }
                bytes = bytes.withoutByteOrderMark
            }
            if bytes.contains(where: { $0 > 0x20 }) {
                return Line(number: lineNumber, bytes: bytes)
            }
        }
        return nil
    }

    func error(at lineNumber: Int, _ problem: String) -> Failure {
        failure("\(name), line \(lineNumber): \(problem)")
    }

    private func nextBytes() throws(Failure) -> ArraySlice<UInt8>? {
        var searched = start
        while true {
            if let end = buffer[searched...].firstNewline {
                defer { start = end + 1 }
                return buffer[start..<end]
            }
            guard buffer.count - start <= maximumLineByteCount else {
                throw error(
                    at: lineNumber + 1,
                    "this is longer than \(maximumLineByteCount >> 20) MiB; an export has one node on each line"
                )
            }
            buffer.removeFirst(start)
            (start, searched) = (0, buffer.count)
            do {
                buffer += try descriptor.read(upTo: Self.pieceByteCount)
            } catch {
                throw failure("cannot read \(name): \(error)")
            }
            if buffer.count > searched { continue }
            start = buffer.count
            return buffer.isEmpty ? nil : buffer[...]
        }
    }
}
