package import AviaryWire

/// The file that lists the members known to support Keeper's extensions: one line with their ids
/// and a checksum. No safety rule depends on it.
package enum SupportersFile {
    package static let name = "keeper-extensions"
    private static let maximumByteCount = 64 << 10

    /// Loads the ids; empty if the file is missing or unreadable, and nil if it is corrupt.
    package static func load<Files: FileSystem & ~Copyable>(in files: borrowing Files)
        -> [ServerID]?
    {
        guard let text = try? files.text(of: name, limit: maximumByteCount) else { return [] }
        let ids = text.split(separator: " ").dropLast().compactMap { Int64($0) }
        let supporters = ids.map { ServerID($0) }
        return text == line(supporters) ? supporters : nil
    }

    /// Returns when the file is durable.
    package static func save<Files: FileSystem & ~Copyable>(
        _ supporters: [ServerID], in files: inout Files
    ) throws(StorageError) {
        try files.replace(name, with: line(supporters))
    }

    private static func line(_ supporters: [ServerID]) -> String {
        let text = supporters.map { String($0.rawValue) }.joined(separator: " ")
        return "\(text) \(LineageFile.checksum(of: text))\n"
    }
}
