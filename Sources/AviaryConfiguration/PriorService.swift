package import AviaryStorage
package import AviarySystem

/// The evidence that Aviary has served a data directory. With it, unresolved JVM flags do not stop the
/// server, so that an upgrade cannot.
package enum PriorService {
    static func isEvident(in directory: String) -> Bool {
        Files.exists("\(directory)/\(StateFile.served.name)")
            || (try? DirectoryKind(of: PosixFiles(reading: directory)))?.hasMemberState == true
    }

    package static func record(in files: inout PosixFiles) throws(StorageError) {
        if try files.contains(StateFile.served.name) { return }
        try files.replace(StateFile.served.name, with: "confirmed")
    }
}

extension ServerConfiguration {
    /// Decides whether the server starts despite `JVMFlags.doubt`.
    package func tolerate(_ doubt: ConfigurationError) throws(ConfigurationError)
        -> ConfigurationWarning
    {
        let key = "acceptUnresolvedFlags"
        if acceptsUnresolvedFlags {
            return ConfigurationWarning(
                file: doubt.file, line: doubt.line, key: "unresolved flags",
                message: "are skipped, because \(key)=true", isNote: true)
        }

        var doubt = doubt
        doubt.reason += ". If no security setting is among them, set \(key)=true"
        guard PriorService.isEvident(in: snapshotDirectory) else { throw doubt }
        return ConfigurationWarning(
            file: doubt.file, line: doubt.line, key: "SECURITY SETTINGS MAY BE MISSING:",
            message:
                "\(doubt.reason). The server starts only because Aviary has served this data before",
            isAdvisory: true)
    }
}
