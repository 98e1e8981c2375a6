import AviaryStorage
import AviarySystem

/// Finds the volumes of ZooKeeper images that the entry point does not imitate.
enum OtherImages {
    /// The directories of Confluent's and wurstmeister's images, and of common manifests.
    private static var directories: [String] {
        let installed = (Files.names(in: "/opt") ?? []).filter { $0.hasPrefix("zookeeper") }
        return ["", "/data", "/log", "/datalog"].map { "/var/lib/zookeeper" + $0 }
            + installed.map { "/opt/\($0)/data" } + [
                "/data/zookeeper", "/zookeeper/data", "/zookeeper/txns",
            ]
    }

    /// Throws if the server has no log, but another directory has data. A server with a log has been
    /// in use, and gets a warning instead.
    static func checkNoDataIsLeftOut(dataDir: String, logDir: String?) throws {
        let snapshots = directories.first { has("snapshot.", in: $0) }
        let logs = directories.first { has("log.", in: $0) }
        let unused = [(snapshots, dataDir), (logs, logDir ?? dataDir)].compactMap { found, own in
            found.flatMap(Files.canonical) == Files.canonical(own) ? nil : found
        }
        guard let found = unused.first else { return }
        let problem =
            "\(found) has another image's data, which this server does not use; set "
            + "ZOO_DATA_DIR=\(snapshots ?? dataDir) and ZOO_DATA_LOG_DIR=\(logs ?? found), or do not mount that volume"
        guard has("log.", in: logDir ?? dataDir) else { throw ContainerError(problem) }
        writeToStandardError("aviary: \(problem)\n")
    }

    private static func has(_ prefix: String, in directory: String) -> Bool {
        let folder = "\(directory)/\(Recovery.versionDirectory)"
        // A directory that this user cannot read may have anything.
        return Files.names(in: folder)?.contains { $0.hasPrefix(prefix) } ?? Files.exists(folder)
    }
}
