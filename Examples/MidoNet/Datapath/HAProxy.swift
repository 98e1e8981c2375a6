import FoundationEssentials
import Glibc
import MidoNetStorage
import NIOCore
import NIOPosix
import Shared

/// The files of a haproxy that checks one pool's members. The agents balance the traffic themselves.
struct HAProxy: Sendable {
    private let directory: String
    private let members: [Port.ID]

    var command: [String] { ["haproxy", "-db", "-C", directory, "-f", "haproxy.cfg"] }

    static func with(
        _ members: [Port], checkPort: UInt16, _ body: (HAProxy) async throws -> Void
    ) async throws {
        let directory = FileManager.default.temporaryDirectory.path + "/midonet-\(UUID())"
        guard mkdir(directory, 0o700) == 0 else {
            throw DatapathError.system("create \(directory)")
        }
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try configuration(members.map(\.address), checkPort: checkPort)
            .write(toFile: directory + "/haproxy.cfg", atomically: false, encoding: .utf8)
        try await body(HAProxy(directory: directory, members: members.map(\.id)))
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
        let table = try await first(
            { try await statistics() },
            {
                try await Task.sleep(for: .seconds(2))
                throw DatapathError(description: "haproxy does not answer")
            })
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

    private func statistics() async throws -> String {
        let socket = try await ClientBootstrap(group: .singletonMultiThreadedEventLoopGroup)
            .connect(unixDomainSocketPath: directory + "/statistics") { channel in
                channel.eventLoop.makeCompletedFuture {
                    try NIOAsyncChannel<ByteBuffer, ByteBuffer>(
                        wrappingChannelSynchronously: channel)
                }
            }
        return try await socket.executeThenClose { input, output in
            try await output.write(ByteBuffer(string: "show stat\n"))
            var text = ""
            for try await part in input { text += String(buffer: part) }
            return text
        }
    }
}
