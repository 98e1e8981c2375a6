package import AviaryWire

/// A file with one line: some servers' ids, and a checksum. A member can start without it.
package struct ServerListFile: Sendable {
    /// The members known to support Keeper's extensions.
    package static let supporters = ServerListFile(.keeperExtensions)
    /// See `LogSummary.leaderVoters`.
    package static let leaderVoters = ServerListFile(.leaderVoters)
    /// The voters whose data an operator has declared lost with `aviary data accept-loss`, or has given
    /// up with `aviary data recover-quorum`.
    package static let lostVoters = ServerListFile(.lostVoters)
    /// Release 2.0.0 wrote this server's id here if it had run alone. A start moves it to `leaderVoters`.
    package static let soleVoter = ServerListFile(.soleVoter)

    package let name: String
    /// Covered by the checksum, but not stored.
    private var scope = ""
    private static let maximumByteCount = 64 << 10

    private init(_ file: StateFile) { name = file.name }

    /// This file, valid only while the member's current epoch is this one. A server that ignores
    /// the file would otherwise leave it behind for a later outage.
    package func valid(in epoch: Int64) -> ServerListFile {
        var file = self
        file.scope = " in \(epoch)"
        return file
    }

    /// Loads the ids; empty if the file is missing or unreadable, and nil if it is corrupt.
    package func load<Files: FileSystem & ~Copyable>(in files: borrowing Files) -> [ServerID]? {
        guard let text = try? files.text(of: name, limit: Self.maximumByteCount) else { return [] }
        let ids = text.split(separator: " ").dropLast().compactMap { Int64($0) }
        let servers = ids.map { ServerID($0) }
        return text == line(servers) ? servers : nil
    }

    /// Returns when the file is durable.
    package func save<Files: FileSystem & ~Copyable>(_ servers: [ServerID], in files: inout Files)
        throws(StorageError)
    {
        try files.replace(name, with: line(servers))
    }

    private func line(_ servers: [ServerID]) -> String {
        let text = servers.map { String($0.rawValue) }.joined(separator: " ")
        return "\(text) \(LineageFile.checksum(of: text + scope))\n"
    }
}
