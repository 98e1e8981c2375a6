import AviaryConfiguration
import AviaryCore
import AviaryServer
import AviarySystem
import AviaryText
import AviaryWire
import NIOCore
import NIOHTTP1
import Synchronization
import Zab

/// The commands of Apache's admin server, with its names, keys and values.
///
/// Source: org.apache.zookeeper.server.admin.Commands, ZooKeeper 3.9.5.
struct AdminCommands: Sendable {
    typealias Members = [(key: String, value: AdminJSON)]

    /// A command's result or error.
    enum Answer {
        case members(Members)
        case error(String, Members = [])
        /// A result that another thread must supply.
        case later(@Sendable (any EventLoop) -> EventLoopFuture<Members>)
    }

    private struct Command: Sendable {
        /// The command's name, as used in responses, followed by its aliases.
        let names: [String]
        /// Whether the command is available without a quorum.
        var isAlwaysThere = false
        let run: @Sendable (AdminCommands, AdminRequest) -> Answer

        init(
            _ names: String..., isAlwaysThere: Bool = false,
            run: @escaping @Sendable (AdminCommands, AdminRequest) -> Answer
        ) {
            self.names = names
            self.isAlwaysThere = isAlwaysThere
            self.run = run
        }
    }

    let monitor: Monitor
    /// The path prefix of the commands (`admin.commandURL`).
    let root: String

    static let notServing = "This ZooKeeper instance is not currently serving requests"

    private static let all: [Command] = [
        Command("configuration", "conf", "config") { commands, _ in commands.configuration },
        Command("connections", "cons") { commands, _ in .members(commands.connections(brief: false))
        },
        Command("connection_stat_reset", "crst") { commands, _ in
            commands.monitor.resetConnectionStatistics()
            return .members([])
        },
        Command("dirs") { commands, _ in commands.directories },
        Command("dump") { $0.dump(for: $1.principal) },
        Command("environment", "env", "envi", isAlwaysThere: true) { commands, _ in
            commands.environment
        },
        Command("get_trace_mask", "gtmk", isAlwaysThere: true) { commands, _ in
            .members([("tracemask", .integer(commands.monitor.traceMask.withLock { $0 }))])
        },
        Command("initial_configuration", "icfg", isAlwaysThere: true) { commands, _ in
            .members([
                ("initial_configuration", .string(commands.monitor.configuration.initialText))
            ])
        },
        Command("is_read_only", "isro") { commands, _ in
            let isReadOnly = commands.monitor.status.isReadOnly
            return .members([("read_only", .bool(isReadOnly))])
        },
        Command("last_snapshot", "lsnp", isAlwaysThere: true) { commands, _ in
            let (zxid, seconds) = commands.monitor.configuration.lastSnapshot
            return .members([("zxid", .string(zxid)), ("timestamp", .integer(seconds))])
        },
        Command("leader", "lead") { commands, _ in commands.leader },
        Command("monitor", "mntr", isAlwaysThere: true) { $0.values(for: $1.principal) },
        Command("observer_connection_stat_reset", "orst") { _, _ in .members([]) },
        Command("observers", "obsr") { commands, _ in commands.observers },
        Command("ruok") { _, _ in .members([]) },
        Command("server_stats", "srvr") { commands, _ in .members(commands.serverStatistics) },
        Command("set_trace_mask", "stmk", isAlwaysThere: true) { commands, request in
            guard let text = request.value("traceMask"), let mask = Int64(text) else {
                return .error("setTraceMask requires long traceMask argument")
            }
            commands.monitor.traceMask.withLock { $0 = mask }
            return .members([("tracemask", .integer(mask))])
        },
        Command("stat_reset", "srst") { commands, request in
            commands.monitor.reset()
            if commands.monitor.permits(.clearLossReport, by: request.principal.caller) {
                commands.monitor.clearPossibleLoss()
            }
            return .members([])
        },
        Command("stats", "stat") { commands, _ in
            .members(commands.serverStatistics + commands.connections(brief: true))
        },
        Command("system_properties", "sysp", isAlwaysThere: true) { commands, _ in
            .members(commands.monitor.configuration.properties.map { ($0, .string($1)) })
        },
        Command("voting_view") { commands, _ in commands.votingView },
        Command("watch_summary", "wchs") { commands, _ in commands.watchSummary },
        Command("watches", "wchc") { $0.watches(for: $1.principal) },
        Command("watches_by_path", "wchp") { $0.watchesByPath(for: $1.principal) },
        Command("zabstate", isAlwaysThere: true) { commands, _ in commands.zabState },
    ]

    /// Not in `all`, so that only its own route, which has stricter access rules, can run it.
    private static let hashCommand = Command("hash") { commands, _ in commands.hash }

    private static let byName = Dictionary(
        uniqueKeysWithValues: all.flatMap { command in command.names.map { ($0, command) } })

    /// The commands' names without aliases, as shown in the list of commands.
    static let primaryNames = (all + [hashCommand]).map { $0.names[0] }.sorted()

    func response(to request: AdminRequest) -> AdminResponse {
        let name = request.path.dropFirst(root.count + 1)
        guard name.isEmpty else { return answer(to: String(name), request) }
        let lines = Self.primaryNames.map { "<a href=\"\(root)/\($0)\">\($0)</a>\n<br/>\n" }
        return AdminResponse(contentType: "text/html; charset=utf-8", body: lines.joined())
    }

    func digests(_ request: AdminRequest) -> AdminResponse {
        response(of: Self.hashCommand, to: request)
    }

    /// - Parameter name: the command's name, as written in the URL; case-sensitive.
    private func answer(to name: String, _ request: AdminRequest) -> AdminResponse {
        guard let command = Self.byName[name] else {
            return .command(name, error: "Unknown command: \(name)")
        }
        return response(of: command, to: request)
    }

    private func response(of command: Command, to request: AdminRequest) -> AdminResponse {
        let name = command.names[0]
        guard monitor.status.isServing || command.isAlwaysThere else {
            return .command(name, error: Self.notServing)
        }
        switch command.run(self, request) {
        case .members(let members): return .command(name, members, error: nil)
        case .error(let error, let members): return .command(name, members, error: error)
        case .later(let members):
            return .later { loop in members(loop).map { .command(name, $0, error: nil) } }
        }
    }
}

// MARK: - The server

extension AdminCommands {
    private var configuration: Answer {
        let settings = monitor.settings
        return .members([
            ("client_port", .number(settings.clientPort)),
            ("data_dir", .string(settings.snapshotDirectory)),
            ("data_log_dir", .string(settings.logDirectory)),
            ("tick_time", .number(settings.core.tickTimeMilliseconds)),
            ("max_client_cnxns", .number(settings.core.maxClientCnxns)),
            ("min_session_timeout", .number(settings.core.minimumSessionTimeoutMilliseconds)),
            ("max_session_timeout", .number(settings.core.maximumSessionTimeoutMilliseconds)),
            ("server_id", .number(settings.ensemble == nil ? 0 : settings.core.server.rawValue)),
            ("client_port_listen_backlog", .number(settings.clientPortListenBacklog)),
        ])
    }

    private var directories: Answer {
        let sizes = monitor.configuration.directorySizes
        return .members([
            ("datadir_size", .number(sizes.data)), ("logdir_size", .number(sizes.log)),
        ])
    }

    private var environment: Answer {
        let version = AviaryVersion.zooKeeperText
        return .members(
            monitor.configuration.environmentValues(version: version).map { ($0, .string($1)) })
    }

    /// The values of `mntr`, with the `zk_` prefix removed from the keys.
    private func values(for principal: AdminPrincipal) -> Answer {
        let members = MonitorText(monitor.metrics.filter(monitor.metricFilter(for: principal)))
            .values
            .map { name, value in (name, value.json) }
        return monitor.status.isServing ? .members(members) : .error(Self.notServing, members)
    }

    private var hash: Answer {
        let digests = monitor.read { $0.digests }
        return .members([
            (
                "digests",
                .array(
                    digests.map { zxid, digest in
                        .object([
                            ("zxid", .integer(zxid.rawValue)),
                            ("digest", .integer(Int64(bitPattern: UInt64(digest)))),
                            ("digest_version", .integer(2)),
                        ])
                    })
            )
        ])
    }

    private var serverStatistics: Members {
        let sizes = monitor.configuration.directorySizes
        let status = monitor.status
        let statistics = status.statistics
        let latency = statistics.latency
        let response = AdminJSON(statistics.responseSizes)
        var members: Members = [
            ("version", .string(AviaryVersion.zooKeeperText)),
            ("read_only", .bool(status.isReadOnly)),
            (
                "server_stats",
                .object([
                    ("packets_sent", .number(statistics.packetsSent)),
                    ("packets_received", .number(statistics.packetsReceived)),
                    ("fsync_threshold_exceed_count", .number(monitor.diskStatistics.slowSyncs)),
                    ("client_response_stats", response), ("provider_null", .bool(false)),
                    ("data_dir_size", .number(sizes.data)), ("log_dir_size", .number(sizes.log)),
                    ("last_processed_zxid", .integer(status.zxid.rawValue)),
                    ("outstanding_requests", .number(status.outstandingCount)),
                    ("server_state", .string(status.mode.rawValue)),
                    ("avg_latency", .double(latency.average)),
                    ("max_latency", .integer(latency.maximum)),
                    ("min_latency", .integer(latency.minimum)),
                    ("num_alive_client_connections", .number(status.connectionCount)),
                    ("auth_failed_count", .number(statistics.authFailures)),
                    (
                        "non_mtlsremote_conn_count",
                        .number(monitor.portStatistics.plainFromElsewhere)
                    ),
                    ("non_mtlslocal_conn_count", .number(monitor.portStatistics.plainFromHere)),
                    ("uptime", .integer(monitor.uptimeMilliseconds)),
                ])
            ), ("client_response", response),
        ]
        if status.leads { members.append(("proposal_stats", AdminJSON(statistics.proposalSizes))) }
        return members + [("node_count", .number(status.nodeCount))]
    }
}

extension AdminJSON {
    fileprivate init(_ sizes: Statistics.ByteSizes) {
        self = .object([
            ("last_buffer_size", .number(sizes.last)), ("min_buffer_size", .number(sizes.minimum)),
            ("max_buffer_size", .number(sizes.maximum)),
        ])
    }
}

extension MonitorText.Value {
    fileprivate var json: AdminJSON {
        switch self {
        case .text(let text): .string(text)
        case .integer(let value): .integer(value)
        case .fraction(let value): .double(value)
        }
    }
}
