import AviarySystem

/// The input file of an import, which is read line by line in several passes.
final class ExportFile {
    struct Line {
        let number: Int
        let bytes: ArraySlice<UInt8>
    }

    /// Enough for the largest value, even if every byte is escaped and repeated in base64.
    private static let maximumLineByteCount = 16 << 20
    private static let pieceByteCount = 256 << 10

    let name: String
    private let descriptor: Descriptor
    private var buffer: [UInt8] = []
    /// Where the next line starts in `buffer`.
    private var start = 0
    private var lineNumber = 0

    init(_ name: String) throws(ShellError) {
        self.name = name
        do throws(Errno) {
            descriptor = try Self.rewindable(try Descriptor.open(name, .read))
        } catch {
            throw ShellError("cannot read \(name): \(error)")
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

    func rewind() throws(ShellError) {
        (buffer, start, lineNumber) = ([], 0, 0)
        do { try descriptor.rewind() } catch { throw ShellError("cannot read \(name): \(error)") }
    }

    /// The next line that is not blank; nil at the end.
    func next() throws(ShellError) -> Line? {
        while var bytes = try nextBytes() {
            lineNumber += 1
            if lineNumber == 1 {
                if bytes.prefix(4).contains(0) || bytes.starts(with: [0xFF, 0xFE]) {
                    throw ShellError("\(name) is not UTF-8 text; save it as UTF-8, or unpack it")
                }
                bytes = bytes.withoutByteOrderMark
            }
            if bytes.contains(where: { $0 > 0x20 }) {
                return Line(number: lineNumber, bytes: bytes)
            }
        }
        return nil
    }

    func error(at lineNumber: Int, _ problem: String) -> ShellError {
        ShellError("\(name), line \(lineNumber): \(problem)")
    }

    private func nextBytes() throws(ShellError) -> ArraySlice<UInt8>? {
        var searched = start
        while true {
            if let end = buffer[searched...].firstNewline {
                defer { start = end + 1 }
                return buffer[start..<end]
            }
            guard buffer.count - start <= Self.maximumLineByteCount else {
                throw error(
                    at: lineNumber + 1,
                    "this is longer than \(Self.maximumLineByteCount >> 20) MiB; an export has one node on each line"
                )
            }
            buffer.removeFirst(start)
            (start, searched) = (0, buffer.count)
            do {
                buffer += try descriptor.read(upTo: Self.pieceByteCount)
            } catch {
                throw ShellError("cannot read \(name): \(error)")
            }
            if buffer.count > searched { continue }
            start = buffer.count
            return buffer.isEmpty ? nil : buffer[...]
        }
    }
}
