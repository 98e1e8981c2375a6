import AviaryWire

/// Logs and snapshots that were set aside when a leader's history replaced them.
///
/// The files are kept for a while, under names that no server mistakes for a log or a snapshot,
/// such as `replaced.3.log.1a`, because they may be the last copy if the leader has lost data. The
/// number identifies the replacement. The second purge after a replacement removes its files, and
/// the files of at most `maximumCount` replacements are kept.
package struct ReplacedFiles: Hashable, Sendable {
    /// A shell glob that matches all of these files.
    package let pattern: String
    /// The command that shows the transactions, or the newest snapshot if there are none.
    package let inspection: String

    static let maximumCount = 2
    /// The limit if a `Retention` decides how long the files stay.
    package static let maximumRetainedCount = 100
    private static let prefix = "replaced."

    /// Returns nil if no replaced files have this number.
    init?<Files: FileSystem & ~Copyable>(
        number: Int, _ files: borrowing Files, logs logFiles: borrowing Files
    ) throws(StorageError) {
        let prefix = "\(Self.prefix)\(number)."
        let snapshots = try files.list().filter { $0.name.hasPrefix(prefix) }
            .compactMap { SnapshotFile(replaced: $0) }
        let hasLogs = try logFiles.list().contains {
            $0.name.hasPrefix(prefix) && LogFile(replaced: $0) != nil
        }
        if hasLogs {
            inspection = "aviary log \(logFiles.directory)/\(prefix)log.*"
        } else if let newest = snapshots.max(by: { $0.zxid < $1.zxid }) {
            inspection = "aviary snapshot \(files.directory)/\(newest.name)"
        } else {
            return nil
        }
        let isElsewhere = hasLogs && logFiles.directory != files.directory
        pattern =
            "\(files.directory)/\(prefix)*"
            + (isElsewhere ? " \(logFiles.directory)/\(prefix)*" : "")
    }

    static func name(_ file: String, _ number: Int) -> String { "\(prefix)\(number).\(file)" }

    /// Splits a replaced file's name into the replacement number and the original name; nil for any
    /// other name.
    static func parse(_ name: String) -> (number: Int, original: String)? {
        guard name.hasPrefix(prefix) else { return nil }
        let parts = name.dropFirst(prefix.count).split(separator: ".", maxSplits: 1)
        guard parts.count == 2, let number = Int(parts[0]) else { return nil }
        return (number, String(parts[1]))
    }

    /// Sets a file aside, or deletes it.
    ///
    /// - Parameter number: the replacement's number; nil deletes the file.
    static func replace<Files: FileSystem & ~Copyable>(
        _ file: String, _ number: Int?, in files: inout Files
    ) throws(StorageError) {
        if let number {
            try files.rename(file, to: name(file, number))
        } else {
            try files.remove(file)
        }
    }
}

// MARK: - Retention

extension ReplacedFiles {
    /// The name of the empty marker file that the first purge creates, so that the second purge
    /// removes the replaced files.
    private static let mark = "purged"

    /// The replacement numbers in one directory, ascending.
    package static func numbers<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files
    ) throws(StorageError) -> [Int] {
        Set(try files.list().compactMap { parse($0.name)?.number }).sorted()
    }

    /// The number of the next replacement.
    static func next<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files, logs logFiles: borrowing Files
    ) throws(StorageError) -> Int {
        max(try numbers(files).last ?? 0, try numbers(logFiles).last ?? 0) + 1
    }

    /// Removes the files of all but the last `count` replacements.
    static func trim<Files: FileSystem & ~Copyable>(
        to count: Int, _ files: inout Files, logs logFiles: inout Files
    ) throws(StorageError) {
        for number in Set(try numbers(files) + numbers(logFiles)).sorted().dropLast(count) {
            try remove(number, &files)
            try remove(number, &logFiles)
        }
    }

    static func purge<Files: FileSystem & ~Copyable>(
        _ files: inout Files, retaining retained: Set<String>
    ) throws(StorageError) {
        let names = Set(try files.list().map(\.name))
        for number in try numbers(files) {
            let mark = name(mark, number)
            if names.contains(mark) {
                let own = names.filter { parse($0)?.number == number }
                let kept = own.isDisjoint(with: retained) ? [] : retained.union([mark])
                for name in own.subtracting(kept).sorted() { try files.remove(name) }
            } else {
                try files.create(mark)
                try files.close(mark)
            }
        }
    }

    /// - Returns: whether there was anything to remove.
    static func removeAll<Files: FileSystem & ~Copyable>(
        _ files: inout Files
    ) throws(StorageError) -> Bool {
        let numbers = try numbers(files)
        for number in numbers { try remove(number, &files) }
        return !numbers.isEmpty
    }

    private static func remove<Files: FileSystem & ~Copyable>(
        _ number: Int, _ files: inout Files
    ) throws(StorageError) {
        for entry in try files.list() where parse(entry.name)?.number == number {
            try files.remove(entry.name)
        }
    }
}
