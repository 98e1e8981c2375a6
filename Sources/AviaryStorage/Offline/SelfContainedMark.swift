/// Tells a directory that needs no transaction log from a `dataDir` whose log is elsewhere.
///
/// Tools write the mark beside a snapshot that they produce. A server removes it at its start, because it
/// may log to another directory.
package enum SelfContainedMark {
    package static let name = "self-contained"

    package static func write<Files: FileSystem & ~Copyable>(
        in files: inout Files
    ) throws(StorageError) {
        try files.replace(name, with: "No transaction log belongs to the snapshot here.\n")
    }

    package static func exists<Files: FileSystem & ~Copyable>(
        in files: borrowing Files
    ) throws(StorageError) -> Bool {
        try files.list().contains { $0.name == name }
    }

    package static func remove<Files: FileSystem & ~Copyable>(
        in files: inout Files
    ) throws(StorageError) {
        guard try exists(in: files) else { return }
        try files.remove(name)
        try files.syncDirectory()
    }
}
