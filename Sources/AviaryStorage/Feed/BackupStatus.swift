package import NIOCore

/// What a continuous backup reports to its member after each sync. Times are in milliseconds since 1970,
/// and 0 means none.
package struct BackupStatus: Hashable, Sendable {
    /// The newest range that can be restored.
    package var start: Int64 = 0
    package var end: Int64 = 0
    /// When the backup last had to begin a new history.
    package var lastGap: Int64 = 0
    /// When it last did so because the ensemble lacked transactions that the backup had.
    package var lastDivergence: Int64 = 0
    package var damagedFiles: Int64 = 0
    /// Whether history within `--keep` has been deleted.
    package var isShortened = false

    /// Room for a later release's fields.
    private static let maximumFields: Int64 = 64

    package init() {}

    /// Reads a negated count and that many fields. Returns nil if more bytes are needed.
    package init?(from input: inout ByteBuffer) {
        guard let first = input.getInteger(at: input.readerIndex, as: Int64.self) else {
            return nil
        }
        let count = (-Self.maximumFields..<0).contains(first) ? Int(-first) : 0
        guard let fields = input.readSlice(length: 8 + 8 * count) else { return nil }
        func field(_ index: Int) -> Int64 { max(0, fields.getInteger(at: 8 * index) ?? 0) }
        (end, start, lastGap) = (field(1), field(2), field(3))
        (damagedFiles, isShortened, lastDivergence) = (field(4), field(5) != 0, field(6))
    }

    package var bytes: ByteBuffer {
        let fields = [end, start, lastGap, damagedFiles, isShortened ? 1 : 0, lastDivergence]
        var bytes = ByteBuffer(integer: -Int64(fields.count))
        for field in fields { bytes.writeInteger(field) }
        return bytes
    }
}
