/// A marker file that a member creates when it starts without data, and removes once it has
/// synchronized with a leader and entered that leader's epoch. See rule 1 of Sources/Zab/protocol.md.
package enum RecoveringFile {
    package static let name = StateFile.recovering.name

    private static let text =
        "This member counts towards no quorum until it has the whole log of a leader.\n"
    private static let ensembleExists = "It has seen a server with data, so it is not new.\n"
    private static let maximumByteCount = 256

    /// Returns when the file is durable.
    static func write<Files: FileSystem & ~Copyable>(in files: inout Files) throws(StorageError) {
        if try files.contains(name) { return try files.syncDirectory() }
        try files.replace(name, with: text)
    }

    /// Durably records that this member has seen a server with data, so the ensemble is not new.
    package static func noteEnsembleExists<Files: FileSystem & ~Copyable>(in files: inout Files)
        throws(StorageError)
    {
        try files.replace(name, with: text + ensembleExists)
    }

    static func saysEnsembleExists<Files: FileSystem & ~Copyable>(in files: borrowing Files)
        throws(StorageError) -> Bool
    {
        try files.text(of: name, limit: maximumByteCount) == text + ensembleExists
    }
}
