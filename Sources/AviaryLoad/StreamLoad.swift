package import AviaryCore

/// The bytes sent to feed readers and backups since the last reading. They bypass the core.
package struct StreamLoad: Sendable {
    private struct Stream: Hashable {
        let source: LoadSource
        let operation: String
        let path: String
    }

    /// An estimate of the bytes that are read, formatted and sent in one unit of work.
    private static let bytesPerWork = 16

    private var byteCounts: [Stream: Int] = [:]

    package init() {}

    package mutating func add(
        byteCount: Int, operation: String, path: String, to source: LoadSource
    ) {
        byteCounts[Stream(source: source, operation: operation, path: path), default: 0] +=
            byteCount
    }

    func samples(in reading: LoadReading) -> [RecordedSample] {
        byteCounts.sorted { $0.value > $1.value }.map { stream, count in
            RecordedSample(
                client: RecordedClient(stream.source, in: reading),
                operation: .stream(stream.operation),
                path: Array(stream.path.utf8),
                counts: LoadCounts(work: 1 + count / Self.bytesPerWork, bytesOut: count))
        }
    }
}
