package import AviaryConfiguration
import AviaryCore
import AviarySystem
import AviaryTLS
import CGlibc
import Glibc
import Zab

/// What `conf`, `dirs` and `mntr` say of the server's surroundings.
package struct ConfigurationText: Sendable {
    package let configuration: ServerConfiguration
    private let tls: [TLSContext]

    /// - Parameter tls: what clients and other members are shown, as far as there is something.
    init(_ configuration: ServerConfiguration, _ tls: [TLSContext?] = []) {
        self.configuration = configuration
        self.tls = tls.compactMap(\.self)
    }

    /// Until the first of this server's certificates ends; nil: it has none.
    var certificateDaysLeft: Int? { tls.compactMap(\.daysLeft).min() }

    var hasFailedReload: Bool { tls.contains(where: \.hasFailedReload) }

    /// The answer to `conf`.
    ///
    /// - Parameters:
    ///   - port: the one that is listened on.
    ///   - ensemble: the members; nil: the server is standalone.
    func text(port: Int, _ ensemble: EnsembleConfiguration?) -> String {
        let data = configuration.dataDir + "/version-2"
        let log = configuration.dataLogDir + "/version-2"
        return """
            clientPort=\(port)
            secureClientPort=\(configuration.encryption.secureClientPort)
            dataDir=\(data)
            dataDirSize=\(FileSizes.total(in: data))
            dataLogDir=\(log)
            dataLogSize=\(FileSizes.total(in: log))
            tickTime=\(configuration.core.tickTimeMilliseconds)
            maxClientCnxns=\(configuration.core.maxClientCnxns)
            minSessionTimeout=\(configuration.core.minimumSessionTimeoutMilliseconds)
            maxSessionTimeout=\(configuration.core.maximumSessionTimeoutMilliseconds)
            clientPortListenBacklog=\(configuration.clientPortListenBacklog)
            serverId=\(configuration.ensemble == nil ? "0" : "\(configuration.core.server)")

            """ + (ensemble.map(text) ?? "")
    }

    /// What `conf` says of an ensemble, without a line's end at the last line.
    ///
    /// Source: QuorumZooKeeperServer.dumpConf, ZooKeeper 3.9.5.
    private func text(of ensemble: EnsembleConfiguration) -> String {
        let own = ensemble.member(configuration.core.server)
        let addresses = own?.addresses ?? []
        return """
            initLimit=\(configuration.quorum.initLimit)
            syncLimit=\(configuration.quorum.syncLimit)
            electionAlg=3
            electionPort=\(Self.text(of: addresses.map(\.electionPort)))
            quorumPort=\(Self.text(of: addresses.map(\.quorumPort)))
            peerType=\(own?.isObserver == true ? 1 : 0)
            membership:\u{20}
            \(ensemble.text)
            """
    }

    /// Each port once.
    private static func text(of ports: [Int]) -> String {
        Set(ports).sorted().map(String.init).joined(separator: "|")
    }

    /// The answer to `dirs`.
    var directories: String {
        let (data, log) = directorySizes
        return "datadir_size: \(data)\nlogdir_size: \(log)\n"
    }

    /// In bytes.
    package var directorySizes: (data: Int, log: Int) {
        (
            FileSizes.total(in: configuration.dataDir + "/version-2"),
            FileSizes.total(in: configuration.dataLogDir + "/version-2")
        )
    }

    /// The answer to `envi`: Apache's keys, less those of a Java machine.
    func environment(version: String) -> String {
        let values = environmentValues(version: version)
        return "Environment:\n" + values.map { "\($0.0)=\($0.1)\n" }.joined()
    }

    package func environmentValues(version: String) -> [(String, String)] {
        var system = utsname()
        unsafe uname(&system)
        return [
            ("zookeeper.version", version),
            ("host.name", Self.text(of: system.nodename)),
            // Some look for the key.
            ("java.version", "none, this is Swift"),
            ("os.name", Self.text(of: system.sysname)),
            ("os.arch", Self.text(of: system.machine)),
            ("os.version", Self.text(of: system.release)),
            ("user.name", Self.variable("USER")),
            ("user.home", Self.variable("HOME")),
            ("user.dir", Self.variable("PWD")),
        ] + Self.memory
    }

    /// Apache's keys for the heap: resident and not used, what there could be, resident in all.
    private static var memory: [(String, String)] {
        guard let (idle, used) = Memory.idle else { return [] }
        return [
            ("os.memory.free", "\(idle >> 20)MB"),
            ("os.memory.max", "\(Memory.machineBytes >> 20)MB"),
            ("os.memory.total", "\((idle + used) >> 20)MB"),
        ]
    }

    private static func variable(_ name: String) -> String {
        guard let value = unsafe getenv(name) else { return "" }
        return unsafe String(cString: value)
    }

    /// The C string in one of `utsname`'s fields.
    private static func text<Field>(of field: Field) -> String {
        unsafe withUnsafeBytes(of: field) { bytes in
            unsafe String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self)
        }
    }

    var fileDescriptors: [(key: String, value: Int)] {
        var limit = rlimit()
        unsafe getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
        return [
            ("open_file_descriptor_count", FileSizes.names(in: "/proc/self/fd").count),
            ("max_file_descriptor_count", Int(clamping: limit.rlim_cur)),
        ]
    }
}

/// Sizes as a listing shows them.
enum FileSizes {
    /// Bytes of the files of a directory; 0 if it cannot be read.
    static func total(in directory: String) -> Int {
        names(in: directory).reduce(0) { sum, name in
            var file = aviary_file()
            let result = unsafe aviary_look(AT_FDCWD, "\(directory)/\(name)", 0, &file)
            return result == 0 ? sum + Int(file.size) : sum
        }
    }

    static func names(in directory: String) -> [String] {
        guard let handle = unsafe opendir(directory) else { return [] }
        defer { unsafe closedir(handle) }
        var names: [String] = []
        while let entry = unsafe readdir(handle) {
            let name = unsafe withUnsafePointer(to: &entry.pointee.d_name) { pointer in
                unsafe pointer.withMemoryRebound(to: CChar.self, capacity: 256) {
                    unsafe String(cString: $0)
                }
            }
            if name != "." && name != ".." { names.append(name) }
        }
        return names
    }
}
