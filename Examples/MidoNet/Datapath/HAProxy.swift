import MidoNetStorage

/// The files of a haproxy that checks one pool's members. The agents balance the traffic themselves.
struct HAProxy: Sendable {
    private let folder: DaemonFolder
    private let members: [Port.ID]

    var command: [String] { ["haproxy", "-db", "-C", folder.path, "-f", "haproxy.cfg"] }

    static func with(
        _ members: [Port], checkPort: UInt16, _ body: (HAProxy) async throws -> Void
    ) async throws {
        let text = configuration(members.map(\.address), checkPort: checkPort)
        try await DaemonFolder.with("haproxy.cfg", containing: text) {
            try await body(HAProxy(folder: $0, members: members.map(\.id)))
        }
    }

    /// Servers are numbered, and addresses validated, so the topology cannot add a directive.
    static func configuration(_ addresses: [String], checkPort: UInt16) -> String {
        let servers = addresses.enumerated().filter { UInt32(ipv4: $1) != nil }.map {
            "    server \($0) \($1):\(checkPort) check inter 1s fall 2 rise 2\n"
        }
        return """
            global
                stats socket unix@statistics level user
                maxconn 16
                nbthread 1
            backend pool
                timeout connect 1s
                timeout server 1s
            \(servers.joined())
            """
    }

    /// Whether each member is up. Members that have not been checked yet are missing.
    func health() async throws -> [Port.ID: Bool] {
        let table = try await folder.ask("show stat", at: "statistics")
        var health: [Port.ID: Bool] = [:]
        // The columns svname, status and check_status.
        for line in table.split(separator: "\n") {
            let fields = line.split(separator: ",", omittingEmptySubsequences: false)
            guard fields.count > 36, let index = Int(fields[1]), members.indices.contains(index),
                !fields[36].hasSuffix("INI")
            else { continue }
            health[members[index]] = fields[17].hasPrefix("UP")
        }
        return health
    }
}
