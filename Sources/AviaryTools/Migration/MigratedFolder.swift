import AviaryCommandLine
import AviaryConfiguration
import AviaryStorage
import AviarySystem

/// A `zoo.cfg` with copies of the files that it names. Only their owner may read them.
struct MigratedFolder {
    static let configurationName = "zoo.cfg"
    static let profileName = "apache-profile.txt"
    private static let maximumFileBytes = 64 << 20

    /// Absolute.
    let path: String
    /// With the paths of the copies.
    private(set) var settings: [String: String]
    private var files: [(name: String, source: String?, bytes: [UInt8])] = []

    init(_ path: String, for plan: MigrationPlan, profile: ServerProfile?) throws {
        self.path =
            Files.canonical(path)
            ?? (path.hasPrefix("/") ? path : "\(Files.canonical(".") ?? "")/\(path)")
        settings = plan.settings
        for (key, source) in plan.settings.sorted(by: <) where MigrationPlan.namesFile(key) {
            let text = key == MigrationPlan.jaasKey ? try jaas(source, plan.commandLine) : nil
            settings[key] = try copy(source, as: text)
        }
        files.append((Self.profileName, nil, Array((profile?.text ?? "").utf8)))
        // Last, so that an interrupted run leaves no configuration that lacks its files.
        files.append(
            (
                Self.configurationName, plan.commandLine.file,
                Array(MigrationPlan.text(of: settings).utf8)
            ))
    }

    /// A private directory, in memory if possible, because it will hold keys.
    static func makeScratchDirectory() throws(UsageError) -> NewDirectory {
        for case let parent? in ["/dev/shm", Environment["TMPDIR"], "/tmp"] {
            let scratch = NewDirectory("\(parent)/aviary-migrate-\(UInt32.random(in: 0 ... .max))")
            if (try? Files.makeDirectory(scratch.temporaryPath, mode: 0o700)) != nil {
                return scratch
            }
        }
        throw UsageError("cannot create a temporary directory; set TMPDIR")
    }

    /// Replaces the paths of the copies in a message by those of Apache's files.
    func namingSources(in message: String) -> String {
        files.sorted { $0.name.count > $1.name.count }.reduce(message) {
            $0.replacing("\(path)/\($1.name)", with: $1.source ?? $1.name)
        }
    }

    /// - Returns: the paths of the files.
    func write(overwrites: Bool) throws -> [String] {
        let sources = files.compactMap { $0.source.flatMap(Files.canonical) }
        for name in files.map(\.name) + JVMFlags.scripts {
            guard let existing = Files.canonical("\(path)/\(name)") else { continue }
            if sources.contains(existing) || JVMFlags.scripts.contains(name) {
                throw UsageError("\(path) has Apache's \(name); name another directory")
            }
            if !overwrites {
                throw UsageError("\(path)/\(name) exists; pass --overwrite to replace it")
            }
        }
        _ = try PosixFiles(directory: path)
        return try files.map { file in
            let target = NewDirectory("\(path)/\(file.name)")
            try FileText.write(file.bytes, to: target.temporaryPath, isSecret: true)
            try target.complete()
            return target.path
        }
    }

    /// - Returns: the path of the copy. It keeps the end of the name, where a dynamic configuration
    ///   has its version.
    private mutating func copy(_ source: String, as text: String? = nil) throws -> String {
        if let known = files.first(where: { $0.source == source }) {
            return "\(path)/\(known.name)"
        }
        var name = String(source.split(separator: "/").last ?? "")
        let taken =
            files.map(\.name) + JVMFlags.scripts + [Self.configurationName, Self.profileName]
        while taken.contains(name) { name = "other-" + name }
        let bytes =
            try text.map { Array($0.utf8) }
            ?? attempt("read \(source)") { try Files.read(source, limit: Self.maximumFileBytes) }
        files.append((name, source, bytes))
        return "\(path)/\(name)"
    }

    /// The JAAS file with the values of its Java properties, and with copies of its keytabs.
    private mutating func jaas(_ file: String, _ commandLine: JavaCommandLine) throws -> String {
        func escaped(_ text: String) -> String {
            text.replacing(/["\\]/) { "\\" + $0.output }.replacing("${", with: "${$}{")
        }
        let properties = commandLine.properties
        guard let original = try FileText.read(file) else {
            throw StorageError(.failed, "cannot read \(file): \(Errno.notFound)")
        }
        let text = original.replacing(/\$\{([^}]+)\}/) { match in
            properties[String(match.1)].map(escaped) ?? String(match.0)
        }
        return try text.replacing(/keyTab\s*=\s*(?:"([^"]+)"|([^\s;"]+))/) { match in
            let keytab = commandLine.absolute(
                LoginModule.path(ofFile: String(match.1 ?? match.2 ?? "")))
            return Files.exists(keytab)
                ? "keyTab=\"\(escaped(try copy(keytab)))\"" : String(match.0)
        }
    }
}
