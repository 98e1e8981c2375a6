import AviaryWire

/// Snapshots and logs that were copied into a `dataDir`, instead of into its `version-2`.
package enum MisplacedFiles {
    /// - Parameters:
    ///   - outer: the names in `dataDir` or `dataLogDir`.
    ///   - inner: the names in the `version-2` of both.
    /// - Throws: `misplaced` if a server would ignore such files, and start without data.
    package static func check(_ outer: [String], in directory: String, inner: [String])
        throws(StorageError)
    {
        let isData = { (name: String) in
            LogFile.isLog(name)
                || SnapshotFile(FileEntry(name: name, size: 0))?.zxid ?? .zero > .zero
        }
        guard let name = outer.sorted().first(where: isData), !inner.contains(where: isData) else {
            return
        }
        throw StorageError(
            .misplaced,
            "\(directory)/\(name) is not where a server looks, and there is no other data; move snapshots "
                + "and logs to \(directory)/\(Recovery.versionDirectory), or elsewhere to start without them",
            file: name)
    }
}
