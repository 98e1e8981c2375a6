import AviaryWire

/// Snapshots and logs that were copied one level above a `version-2`, or one level below it.
package enum MisplacedFiles {
    /// - Parameters:
    ///   - outer: the file names in `directory`, which is `dataDir` or `dataLogDir`.
    ///   - nested: the file names in `directory/version-2/version-2`.
    ///   - inner: the file names in `version-2` of both `dataDir` and `dataLogDir`.
    ///   - isLogDir: whether logs belong below `directory`. If so, misplaced logs are an error even
    ///     if `inner` has snapshots.
    /// - Throws: `misplaced` if a server would ignore such files, and start without data or without a log.
    package static func check(
        _ outer: [String], nested: [String] = [], in directory: String, inner: [String],
        isLogDir: Bool = false
    ) throws(StorageError) {
        let hasData = inner.contains(where: isData)
        let lacksLog = isLogDir && !inner.contains(where: LogFile.isLog)
        let isNeeded = { (name: String) in hasData ? lacksLog && LogFile.isLog(name) : isData(name)
        }
        let expected = "\(directory)/\(Recovery.versionDirectory)"
        let deeper = "\(expected)/\(Recovery.versionDirectory)"
        for (names, place, files) in [
            (outer, directory, "snapshots and logs"), (nested, deeper, "all files in \(deeper)"),
        ] {
            guard let name = names.sorted().first(where: isNeeded) else { continue }
            throw StorageError(
                .misplaced,
                "\(place)/\(name) is not where a server looks, and there is no other \(hasData ? "log" : "data"); "
                    + "move \(files) to \(expected), or elsewhere to start without them",
                file: name)
        }
    }

    private static func isData(_ name: String) -> Bool {
        LogFile.isLog(name) || SnapshotFile(FileEntry(name: name, size: 0))?.zxid ?? .zero > .zero
    }
}
