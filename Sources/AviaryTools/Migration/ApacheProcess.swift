import AviaryCommandLine
import AviaryConfiguration
import AviarySystem

/// A running Apache server on this machine, as `/proc` shows it.
struct ApacheProcess {
    private static let maximumBytes = 8 << 20

    let id: Int

    /// The only server on this machine.
    static func find() throws(UsageError) -> ApacheProcess {
        let all = (Files.names(in: "/proc") ?? []).compactMap { Int($0).map(ApacheProcess.init) }
        let servers = all.filter { JavaCommandLine.isServer((try? $0.strings("cmdline")) ?? []) }
        if servers.count == 1 { return servers[0] }
        throw UsageError(
            servers.isEmpty
                ? "no Apache ZooKeeper server is running on this machine; start it, or pass --pid or --command-line, with --config for a server inside another program"
                : "several servers are running; choose one with --pid: \(servers.map { "\($0.id)" }.joined(separator: ", "))"
        )
    }

    func commandLine(file: String?) throws -> JavaCommandLine {
        let variables = try strings("environ").map { entry in
            (String(entry.prefix { $0 != "=" }), String(entry.drop { $0 != "=" }.dropFirst()))
        }
        let line = try JavaCommandLine(
            strings("cmdline"), environment: Dictionary(variables) { $1 },
            directory: Files.canonical("/proc/\(id)/cwd") ?? "/", source: "process \(id)",
            file: file)
        if let file = line.file { try checkIsShared(file) }
        return line
    }

    /// Throws if the server sees another file at this path, as in a container or with a private /tmp.
    func checkIsShared(_ path: String) throws(UsageError) {
        let inodes = [path, "/proc/\(id)/root\(path)"].map { try? Files.status(of: $0).inode }
        guard inodes[0] != inodes[1] else { return }
        throw UsageError(
            "process \(id) sees other files at \(path) than this command; run it in the server's container "
                + "or mount namespace")
    }

    private func strings(_ name: String) throws(UsageError) -> [String] {
        do {
            return try Files.read("/proc/\(id)/\(name)", limit: Self.maximumBytes).split(
                separator: 0
            )
            .map { String(decoding: $0, as: UTF8.self) }
        } catch {
            throw UsageError(
                error == .notFound
                    ? "there is no process \(id)"
                    : "cannot read process \(id): \(error); run as its user, or as root")
        }
    }
}
