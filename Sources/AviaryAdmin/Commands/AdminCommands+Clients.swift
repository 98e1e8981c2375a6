import AviaryCore
import AviaryServer
import AviaryWire
import Zab

/// Connections, sessions and watches.
extension AdminCommands {
    /// - Parameter brief: whether to use the short form of `stat` instead of the long form of
    ///   `cons`.
    func connections(brief: Bool) -> Members {
        let views = monitor.read { $0.connectionViews }
        let list = { (isEncrypted: Bool) in
            AdminJSON.array(
                views.filter { $0.isEncrypted == isEncrypted }.map { AdminJSON($0, brief: brief) })
        }
        return [("connections", list(false)), ("secure_connections", list(true))]
    }

    func dump(for principal: AdminPrincipal) -> Answer {
        let ephemerals = monitor.ephemerals(for: principal.monitoring(monitor))
        let sessions = monitor.read { $0.sessionsSnapshot }
        let (due, learnerSessions) = (sessions.dueTimes, sessions.learnerSessions)
        var times: Members = due.map { at, sessions in ("\(at)", Self.list(sessions)) }
        // A follower does not know when sessions expire.
        if let learnerSessions, !learnerSessions.isEmpty {
            times = [("0", Self.list(learnerSessions.map(\.id)))]
        }
        return .members([
            ("expiry_time_to_session_ids", .object(times)),
            (
                "session_id_to_ephemeral_paths",
                .object(ephemerals.map { ("\($0.rawValue)", .paths($1)) })
            ),
        ])
    }

    var watchSummary: Answer {
        let summary = monitor.status.watches
        return .members([
            ("num_connections", .number(summary.connections)),
            ("num_paths", .number(summary.paths)),
            ("num_total_watches", .number(summary.watches)),
        ])
    }

    func watches(for principal: AdminPrincipal) -> Answer {
        let watches = monitor.watches(for: principal.monitoring(monitor))
        var paths: [SessionID: [Path]] = [:]
        for (path, sessions) in watches {
            for session in sessions { paths[session, default: []].append(path) }
        }
        let members = paths.sorted { $0.key < $1.key }.map {
            ("\($0.rawValue)", AdminJSON.paths($1))
        }
        return .members([("session_id_to_watched_paths", .object(members))])
    }

    func watchesByPath(for principal: AdminPrincipal) -> Answer {
        let watches = monitor.watches(for: principal.monitoring(monitor))
        let members = watches.map { ("\($0)", Self.list($1)) }
        return .members([("path_to_session_ids", .object(members))])
    }

    private static func list(_ sessions: [SessionID]) -> AdminJSON {
        .array(sessions.map { .integer($0.rawValue) })
    }
}

extension AdminJSON {
    fileprivate static func paths(_ paths: [Path]) -> AdminJSON {
        .array(paths.map { .string("\($0)") })
    }

    /// Source: ServerCnxn.getConnectionInfo, ZooKeeper 3.9.5.
    fileprivate init(_ view: ConnectionView, brief: Bool) {
        let statistics = view.statistics
        var members: [(key: String, value: AdminJSON)] = [
            ("remote_socket_address", .string("\(view.remote.host):\(view.remote.port)")),
            ("interest_ops", .integer(1)), ("outstanding_requests", .number(view.queued)),
            ("packets_received", .number(statistics.received)),
            ("packets_sent", .number(statistics.sent)),
        ]
        if !brief {
            let latency = statistics.latency
            members += [
                ("session_id", .integer(view.session.rawValue)),
                ("last_operation", .string(statistics.lastOperation?.shortName ?? "NA")),
                ("established", .integer(statistics.establishedAt)),
                ("session_timeout", .number(view.timeoutMilliseconds)),
                ("last_cxid", .number(statistics.lastCxid)),
                ("last_zxid", .integer(statistics.lastZxid.rawValue)),
                ("last_response_time", .integer(statistics.lastResponseAt)),
                ("last_latency", .integer(latency.last)),
                ("min_latency", .integer(latency.minimum)),
                ("avg_latency", .integer(Int64(latency.average))),
                ("max_latency", .integer(latency.maximum)),
            ]
        }
        self = .object(members)
    }
}
