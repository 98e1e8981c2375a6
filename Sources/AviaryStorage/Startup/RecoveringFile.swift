/// Marks a member that has started without data, until it has entered an epoch: rule 1 of docs/protocol.md.
package enum RecoveringFile {
    package static let name = "recovering"

    /// Returns when it would outlive a crash.
    static func write<Files: FileSystem & ~Copyable>(in files: inout Files) throws(StorageError) {
        if try files.contains(name) { return try files.syncDirectory() }
        let text = "This member counts towards no quorum until it has the whole log of a leader.\n"
        try files.replace(name, with: text)
    }
}
