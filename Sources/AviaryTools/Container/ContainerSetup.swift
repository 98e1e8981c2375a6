import ArgumentParser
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

    /// For a read-only file system.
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
            writeToStandardError("aviary: \(name) is not supported, and is ignored\n")
        }
        if !isKept {
            try Self.write(settings.text, to: config, isSecret: !settings.security.settings.isEmpty)
        }
        let values = try ZooCfg.values(of: FileText.read(config) ?? "", file: config)
        if isKept { try checkSecurity(of: settings, against: values) }
        if !settings.security.jaas.isEmpty {
            try Self.write(settings.security.jaas, to: jaasFile, isSecret: true)
        }
        try writeID(ofPod: try pods?.own().id.description, variable: settings.serverID, values)
        return [config] + (settings.logLevel.map { ["--log-level", $0] } ?? [])
    }

    /// An existing `myid` is kept.
    private func writeID(ofPod pod: String?, variable: String?, _ values: [String: String]) throws {
        let dataDir = values["dataDir"].flatMap { $0.hasPrefix("/") ? $0 : nil } ?? paths.dataDir
        let path = "\(dataDir)/myid"
        if let existing = try FileText.read(path)?.filter({ !$0.isWhitespace }) {
            guard let pod, existing != pod else { return }
            throw ContainerError(
                "\(path) has the id \(existing), but the chart gives this pod \(pod); set minServerId to the id of pod 0"
            )
        }
        let fallback =
            Files.canonical(dataDir) == Files.canonical(paths.dataDir)
            ? defaultId?.description : nil
        if let id = pod ?? variable ?? Self.idOfThisHost(in: values) ?? fallback {
            try Self.write(id + "\n", to: path, isSecret: false)
        }
    }

    /// Creates the file's directory too.
    private static func write(_ text: String, to path: String, isSecret: Bool) throws(StorageError)
    {
        _ = try PosixFiles(directory: directory(of: path))
        try FileText.replace(path, with: text, isSecret: isSecret)
    }

    private static func directory(of path: String) -> String {
        path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "."
    }

    /// The directory of the `zoo.cfg`, or else the data directory.
    private var writableDirectory: String {
        let directory = Self.directory(of: paths.config)
        let probe = "\(directory)/.writable"
        guard let file = try? Descriptor.open(probe, .overwrite) else { return paths.dataDir }
        file.close()
        try? Files.remove(probe)
        return directory
    }

    /// Variables do not change an existing `zoo.cfg`, so they must not promise more protection than it has.
    private func checkSecurity(of settings: ContainerSettings, against values: [String: String])
        throws
    {
        let wanted = try ZooCfg.values(of: settings.text, file: "the variables")
        // The file may keep its stores and their passwords elsewhere.
        let keys = settings.security.settings.keys.sorted().filter { !$0.contains("Store.") }
        guard let key = keys.first(where: { values[$0] != wanted[$0] }) else { return }
        throw ContainerError(
            "the variables about TLS or passwords set \(key), but \(paths.config) exists and does not match; "
                + "remove the file so that it is generated, or put the settings into it and remove the variables"
        )
    }

    private static func idOfThisHost(in values: [String: String]) -> String? {
        let members = values.filter { $0.key.hasPrefix("server.") }
            .compactMap { try? EnsembleConfiguration.Member(line: "\($0.key)=\($0.value)") }
        let own = members.filter(\.isOnThisHost)
        return own.count == 1 ? "\(own[0].id)" : nil
    }
}
