import AviaryConfiguration
import AviaryStorage
import AviarySystem

/// The operator's word that an empty database is meant to be one: a file in `dataLogDir`, beside
/// `version-2`.
///
/// Source: FileTxnSnapLog.restore, ZooKeeper 3.9.5. `version-2` may be a symbolic link, so it is not the
/// way there.
struct InitializeFile {
    private let path: String

    init(_ configuration: ServerConfiguration) {
        path = "\(configuration.dataLogDir)/\(Recovery.initializeFile)"
    }

    var exists: Bool { Files.exists(path) }

    /// Its word counts once.
    func remove() {
        try? Files.remove(path)
    }
}
