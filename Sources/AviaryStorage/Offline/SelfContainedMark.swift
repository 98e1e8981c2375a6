package import AviaryWire

/// A marker file stating that a directory holds all data up to a transaction. Without it, a backup
/// would look like a `dataDir` whose log is elsewhere, and a truncated backup would look like a log
/// that ends in an unacknowledged write.
///
/// Tools write the mark into a directory that they produce, and only a backup's has a second line. A
/// server refuses that one. It removes any other at startup, because it may log to another directory.
package enum SelfContainedMark {
    package static let name = StateFile.selfContained.name

    private static let lead = "This directory holds everything up to 0x"

    private static let confirmationLead = "Confirmed: "
    private static let maximumLines = 4

    /// - Parameters:
    ///   - remark: a second line.
    ///   - confirmation: a time at which the ensemble had nothing after a transaction. It needs a remark.
    package static func write<Files: FileSystem & ~Copyable>(
        upTo zxid: Zxid, remark: String? = nil, confirmation: Checkpoint? = nil,
        in files: inout Files
    ) throws(StorageError) {
        let lines = [
            lead + zxid.hexadecimal, remark, confirmation.map { confirmationLead + $0.line },
        ]
        try files.replace(name, with: lines.compactMap(\.self).joined(separator: "\n") + "\n")
    }

    package static func confirmation<Files: FileSystem & ~Copyable>(
        in files: borrowing Files
    ) throws(StorageError) -> Checkpoint? {
        for index in 2..<maximumLines {
            guard let line = try line(index, in: files), line.hasPrefix(confirmationLead) else {
                continue
            }
            return Checkpoint(line: line.dropFirst(confirmationLead.count))
        }
        return nil
    }

    /// The second line; empty if there is none, and nil if there is no marker.
    package static func remark<Files: FileSystem & ~Copyable>(
        in files: borrowing Files
    ) throws(StorageError) -> String? {
        try line(1, in: files)
    }

    /// - Parameter index: from 0.
    static func line<Files: FileSystem & ~Copyable>(
        _ index: Int, in files: borrowing Files
    ) throws(StorageError) -> String? {
        guard try exists(in: files) else { return nil }
        let text = String(decoding: try files.read(name, at: 0, count: 1 << 10), as: UTF8.self)
        return String(text.split(whereSeparator: \.isNewline).dropFirst(index).first ?? "")
    }

    /// The marked zxid; nil if there is none. Read it before the logs, since a continuous backup
    /// advances both.
    package static func end<Files: FileSystem & ~Copyable>(
        in files: borrowing Files
    ) throws(StorageError) -> Zxid? {
        guard let digits = try line(0, in: files)?.dropFirst(lead.count) else { return nil }
        return Int64(digits.prefix(while: \.isHexDigit), radix: 16).map { Zxid($0) }
    }

    /// - Throws: `missing` if the files end before the marked zxid.
    package static func check<Files: FileSystem & ~Copyable>(
        _ last: Zxid, reaches end: Zxid?, in files: borrowing Files
    ) throws(StorageError) {
        guard let end, last < end else { return }
        throw StorageError(
            .missing,
            "\(files.directory) was written with everything up to \(end), but its files end at \(last); "
                + "copy it again, or accept the loss with aviary restore --to-zxid \(last)")
    }

    package static func exists<Files: FileSystem & ~Copyable>(
        in files: borrowing Files
    ) throws(StorageError) -> Bool {
        try files.list().contains { $0.name == name }
    }
}
