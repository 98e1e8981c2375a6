import AviaryConfiguration
import AviaryStorage
import Glibc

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

    var exists: Bool { unsafe access(path, F_OK) == 0 }

    /// Its word counts once.
    func remove() {
        if exists { _ = unsafe unlink(path) }
    }
}
