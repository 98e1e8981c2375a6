import ArgumentParser
import AviaryCommandLine
import AviaryConfiguration
import AviaryStorage
import AviarySystem
import AviaryWire
import Zab

/// Where a container keeps its files.
struct ContainerPaths: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The zoo.cfg. If it cannot be created, one in the data directory is used.",
            valueName: "file"))
    var config = "/conf/zoo.cfg"

    @Option(help: ArgumentHelp("The dataDir.", valueName: "directory"))
    var dataDir = "/data"

    @Option(help: ArgumentHelp("The dataLogDir, if there is one.", valueName: "directory"))
    var logDir: String?

    /// The path of the generated `zoo.cfg` if the configuration directory is read-only.
    var fallbackConfig: String { "\(dataDir)/zoo.cfg" }
}

/// Turns a container's environment into the files that a server starts with.
package struct ContainerSetup: ParsableArguments {
    @OptionGroup var paths: ContainerPaths

    @Option(
        help: ArgumentHelp(
            "The server's id if no variable and no server line with this host's name gives one.",
            valueName: "number"))
    var defaultId: Int?

    @Option(
        help: ArgumentHelp(
            "The Helm chart's ConfigMap, which lists the pods.", valueName: "directory"))
    var ensemble: String?

    @Flag(help: "Do not start with an empty tree if there is data where another image keeps it.")
    var checkOtherImages = false

    package init() {}

    /// - Returns: the arguments of `aviary server`.
    /// - Throws: an exit code, after printing the reason.
    package func prepare() throws -> [String] {
        do {
            return try prepare(ContainerVariables())
        } catch {
            throw ContainerError.exit(for: error)
        }
    }

    /// The pod's agent; nil if the container is not run by the Helm chart, or is run by an earlier
    /// version of the chart.
    ///
    /// - Throws: an exit code, after printing the reason.
    package func agent() throws -> PodAgent? {
        guard let ensemble, let revision = Environment["AVIARY_POD_REVISION"] else { return nil }
        do {
            return try PodAgent(configMap: ensemble, revision: revision)
        } catch {
            throw ContainerError.exit(for: error)
        }
    }

    private func prepare(_ variables: ContainerVariables) throws -> [String] {
        var variables = variables
        let pods = try ensemble.map(PodList.init(configMap:))
        let isKept = pods == nil && Files.exists(paths.config)
        let directory = writableDirectory
        let config = isKept || directory != paths.dataDir ? paths.config : paths.fallbackConfig
        let jaasFile = "\(directory)/zoo_jaas.conf"
        let settings = try ContainerSettings(
            &variables, dataDir: paths.dataDir, logDir: paths.logDir,
            members: try pods.map(PodVolume(paths).memberSettings), jaasFile: jaasFile)
        for name in try variables.unsupported() {
            let hint = name == "ZOO_LOG4J_PROP" ? "; set the level with ZOO_LOG_LEVEL" : ""
            writeToStandardError("aviary: \(name) is not supported, and is ignored\(hint)\n")
        }
        for warning in variables.warnings { writeToStandardError("aviary: \(warning)\n") }
        let text = isKept ? try FileText.read(config) ?? "" : settings.text
        let values = try ZooCfg.values(of: text, file: config)
        if isKept { try KeptConfiguration(path: config, text: text).reconcile(with: settings) }
        if checkOtherImages {
            try OtherImages.checkNoDataIsLeftOut(
                dataDir: values["dataDir"] ?? paths.dataDir, logDir: values["dataLogDir"])
        }
        // Check the id before writing `zoo.cfg`. If the id is rejected, a leftover file would
        // override the corrected variables at the next start.
        try writeID(ofPod: try pods?.own().id.description, variable: settings.serverID, values)
        if !isKept {
            try Self.write(text, to: config, isSecret: !settings.security.settings.isEmpty)
        }
        if !settings.security.jaas.isEmpty {
            try Self.write(settings.security.jaas, to: jaasFile, isSecret: true)
        }
        // Pass the configuration directory even if it is read-only and the generated zoo.cfg is
        // elsewhere.
        return [config, "--env-dir", Files.directory(of: paths.config)]
            + (settings.logLevel.map { ["--log-level", $0] } ?? [])
    }

    /// Writes `myid`, unless that file already exists.
    private func writeID(ofPod pod: String?, variable: String?, _ values: [String: String]) throws {
        let dataDir = values["dataDir"].flatMap { $0.hasPrefix("/") ? $0 : nil } ?? paths.dataDir
        let path = "\(dataDir)/\(StateFile.myid.name)"
        if let existing = try FileText.read(path)?.filter({ !$0.isWhitespace }) {
            if pod == nil, let variable, Int64(variable.trimmed) != Int64(existing) {
                writeToStandardError(
                    "aviary: the id \(variable) in ZOO_MY_ID or ZOO_SERVER_ID is ignored, because "
                        + "\(path) exists and has \(existing)\n")
            }
            guard let pod, existing != pod else { return }
            throw ContainerError(
                "\(path) has the id \(existing), but the chart gives this pod \(pod); set minServerId to the id of pod 0"
            )
        }
        let fallback =
            Files.canonical(dataDir) == Files.canonical(paths.dataDir)
            ? defaultId?.description : nil
        if let id = pod ?? variable ?? Self.idOfThisHost(in: values) ?? fallback {
            if pod == nil { try Self.checkIsListed(id, in: values) }
            try Self.write(id + "\n", to: path, isSecret: false)
        }
    }

    /// Writes a file, creating its directory if necessary.
    private static func write(_ text: String, to path: String, isSecret: Bool) throws(StorageError)
    {
        _ = try PosixFiles(directory: Files.directory(of: path))
        try FileText.replace(path, with: text, isSecret: isSecret)
    }

    /// The directory of the `zoo.cfg` if it is writable; otherwise the data directory.
    private var writableDirectory: String {
        let directory = Files.directory(of: paths.config)
        let probe = "\(directory)/.writable"
        guard let file = try? Descriptor.open(probe, .overwrite) else { return paths.dataDir }
        file.close()
        try? Files.remove(probe)
        return directory
    }

    /// Checks that the id belongs to a listed member. A standalone server may have any id.
    private static func checkIsListed(_ id: String, in values: [String: String]) throws {
        let prefix = "server."
        let ids = values.keys.filter { $0.hasPrefix(prefix) }
            .compactMap { Int64($0.dropFirst(prefix.count)) }.sorted()
        let isEnsemble =
            ids.count > 1
            || (ids.count == 1 && values["standaloneEnabled"]?.lowercased() == "false")
        guard isEnsemble, Int64(id.trimmed).map({ ids.contains($0) }) != true else { return }
        let known = ids.map(\.description).joined(separator: ", ")
        throw ContainerError(
            "the id \(id) is not in the list of members, which are \(known); set ZOO_MY_ID to this server's id"
        )
    }

    private static func idOfThisHost(in values: [String: String]) -> String? {
        let members = values.filter { $0.key.hasPrefix("server.") }
            .compactMap { try? EnsembleConfiguration.Member(line: "\($0.key)=\($0.value)") }
        let own = members.filter(\.isOnThisHost)
        return own.count == 1 ? "\(own[0].id)" : nil
    }
}
