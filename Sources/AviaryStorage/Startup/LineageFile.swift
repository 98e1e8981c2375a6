package import AviaryWire

/// A member's lineage and commit point, in a text file beside its epoch files. Apache's servers
/// ignore it.
///
/// ```
/// committed 0x0000000300000012 0x0000000300000012
/// checksum 0x6d2f1379
/// epoch 1 0x5cf81a27b3c9e04d 0x0
/// epoch 3 0x91d2b60c3fe5a871 0x100000207
/// ```
///
/// An epoch's line has its number, its nonce, and the last transaction before it. The first line is
/// periodically overwritten in place without an fsync, so it holds the commit point twice. If the
/// two copies differ, only their epoch is trusted, and only if they agree on it. The checksum
/// covers the epochs; earlier releases wrote no checksum.
package enum LineageFile {
    package static let name = StateFile.lineage.name
    /// The size limit, far above the size of a file with `Lineage.maximumCount` epochs.
    private static let maximumByteCount = 16_384

    /// Loads the stored summary; nil if the file is missing or malformed. The history is then
    /// unknown, as in a directory written by Apache.
    package static func load<Files: FileSystem & ~Copyable>(
        last: Zxid, named name: String = name, in files: borrowing Files
    ) throws(StorageError) -> LogSummary? {
        guard let entry = try files.list().first(where: { $0.name == name }),
            entry.size <= maximumByteCount
        else { return nil }
        let bytes = try files.read(name, at: 0, count: entry.size)
        let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n")
            .map { $0.split(separator: " ") }
        guard let first = lines.first, first.count == 3, first[0] == "committed",
            let one = number(first[1]), let other = number(first[2])
        else { return nil }
        // A torn write can corrupt either copy or both, so if the copies differ, at most their
        // common epoch is trusted.
        let sharedEpoch = one >> 32 == other >> 32 ? one >> 32 : 0
        let committed = one == other ? one : sharedEpoch << 32
        var summary = LogSummary(last: last, committed: Zxid(Int64(bitPattern: committed)))
        let stored = lines.dropFirst().first.flatMap { $0.first == "checksum" ? $0.last : nil }
        for line in lines.dropFirst(stored == nil ? 1 : 2) {
            guard line.count == 4, line[0] == "epoch", let epoch = Int64(line[1]),
                epoch > summary.lineage.epochs.last?.number ?? -1, let nonce = number(line[2]),
                let base = number(line[3])
            else { return nil }
            summary.lineage.append(
                Lineage.Epoch(number: epoch, nonce: nonce, base: Zxid(Int64(bitPattern: base))))
        }
        // Without a checksum or an epoch, the file has probably lost everything after its first line.
        guard let stored else { return summary.lineage.epochs.isEmpty ? nil : summary }
        return stored == checksum(of: text(of: summary.lineage)) ? summary : nil
    }

    private static func text(of lineage: Lineage) -> String {
        lineage.epochs.map { "epoch \($0.number) 0x\(String($0.nonce, radix: 16)) \($0.base)\n" }
            .joined()
    }

    package static func checksum(of text: String) -> String {
        let bytes = Array(text.utf8)
        return "0x" + String(Adler32.checksum(bytes.raw), radix: 16)
    }

    private static func number(_ text: Substring) -> UInt64? {
        text.hasPrefix("0x") ? UInt64(text.dropFirst(2), radix: 16) : nil
    }

    /// Returns when the file is durable.
    package static func save<Files: FileSystem & ~Copyable>(
        _ summary: LogSummary, named name: String = name, in files: inout Files
    ) throws(StorageError) {
        let epochs = text(of: summary.lineage)
        // Close the old file, which `note` may have left open.
        try files.close(name)
        try files.replace(
            name, with: line(summary.committed) + "checksum \(checksum(of: epochs))\n" + epochs)
    }

    /// Overwrites the commit point in the existing file, without a sync. The update survives a
    /// crash of the process, but may be lost in a crash of the machine.
    package static func note<Files: FileSystem & ~Copyable>(
        committed: Zxid, in files: inout Files
    ) throws(StorageError) {
        let text = Array(line(committed).utf8)
        try files.write(text.raw, to: name, at: 0)
    }

    private static func line(_ committed: Zxid) -> String {
        let digits = committed.hexadecimal
        let number = "0x" + String(repeating: "0", count: 16 - digits.count) + digits
        return "committed \(number) \(number)\n"
    }
}
