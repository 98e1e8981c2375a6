package import AviaryWire

/// The file that stores a member's history id: one line with the id, the epoch in which the id was
/// generated, and a checksum.
package enum HistoryFile {
    package static let name = StateFile.history.name
    private static let maximumByteCount = 128

    /// Loads the history id; nil if the file is missing or corrupt.
    package static func load<Files: FileSystem & ~Copyable>(
        in files: borrowing Files
    ) throws(StorageError) -> HistoryID? {
        guard let text = try files.text(of: name, limit: maximumByteCount) else { return nil }
        let words = text.split(separator: " ")
        guard words.count == 3, let value = UInt64(words[0], radix: 16), let epoch = Int64(words[1])
        else { return nil }
        let id = HistoryID(value: value, epoch: epoch)
        return text == line(id) ? id : nil
    }

    /// Returns when the file is durable.
    package static func save<Files: FileSystem & ~Copyable>(
        _ id: HistoryID, in files: inout Files
    ) throws(StorageError) {
        precondition(id.value != 0, "0 stands for no id")
        try files.replace(name, with: line(id))
    }

    private static func line(_ id: HistoryID) -> String {
        let text = "\(String(id.value, radix: 16)) \(id.epoch)"
        return "\(text) \(LineageFile.checksum(of: text))\n"
    }
}
