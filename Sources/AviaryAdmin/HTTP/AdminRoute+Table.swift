import AviaryConfiguration
import AviaryServer
import NIOHTTP1

/// The routing table: every HTTP endpoint. `Action` says who may call it.
extension AdminRoute {
    static func metrics(_ monitor: Monitor) -> AdminRoute {
        Self(.GET, "/metrics") { request in
            let names = request.query.filter { $0.name == "name[]" }.map(\.value)
            return AdminResponse(
                contentType: "text/plain; version=0.0.4; charset=utf-8",
                body: monitor.page(of: names, where: monitor.metricFilter(for: request.principal)))
        }
    }

    static func probes(_ monitor: Monitor, _ heartbeat: Heartbeat) -> [AdminRoute] {
        let probes = HealthProbes(monitor: monitor, heartbeat: heartbeat)
        return [
            Self(.GET, "/livez", isProbe: true) { _ in probes.live },
            Self(.GET, "/readyz", isProbe: true) { probes.ready(forPod: $0.value("pod") != nil) },
        ]
    }

    static func console(_ monitor: Monitor, _ logins: ConsoleLogins) -> [AdminRoute] {
        let api = ConsoleAPI(monitor, logins)
        let accounts = ConsoleAccounts(
            monitor: monitor, logins: logins, settings: monitor.settings.admin)
        let writing = ConsoleWriting(monitor: monitor)
        let (survey, report) = (ConsoleSurvey(monitor), EnsembleReport(monitor: monitor))
        let comparisons = Comparisons(monitor)
        return [
            Self(.GET, "/", ConsoleFile.response),
            Self(.GET, "/console/*", ConsoleFile.response),
            Self(.GET, "/api/state") { _ in .json(api.state) },
            Self(.GET, "/api/events", api.events),
            Self(.GET, "/api/ensemble") { _ in survey.response(report.members) },
            Self(.GET, "/api/sessions") { .json(api.sessions(for: $0.principal)) },
            Self(.GET, "/api/load", LoadSurvey(monitor: monitor).response),
            Self(.GET, "/api/watches") { .json(api.watches(for: $0.principal)) },
            Self(.GET, "/api/storage") { _ in StorageReport(monitor: monitor).response },
            Self(.GET, "/api/findings") { _ in survey.response(report.findings) },
            Self(.GET, "/api/settings") { _ in .json(SettingsReport(monitor: monitor).json)
            },
            Self(.GET, "/api/login", accounts.account),
            Self(.POST, "/api/login", body: .small, accounts.logIn),
            Self(.POST, "/api/logout", body: .small, accounts.logOut),
            Self(.POST, "/api/unlock", body: .small, accounts.unlock),
            Self(.POST, "/api/lock", body: .small, accounts.lock),
            Self(.GET, "/api/children", api.children),
            Self(.GET, "/api/node", api.node),
            Self(.GET, "/api/owner") { api.owner($0, survey) },
            Self(.GET, "/api/search", api.search),
            Self(.GET, "/api/export", api.export),
            Self(.GET, "/api/below", writing.below),
            Self(.POST, "/api/create", body: .large, ConsoleWriting.decoding(writing.create)),
            Self(.POST, "/api/set", body: .large, ConsoleWriting.decoding(writing.setData)),
            Self(.POST, "/api/acl", body: .large, ConsoleWriting.decoding(writing.setACL)),
            Self(.POST, "/api/delete", body: .large, ConsoleWriting.decoding(writing.delete)),
            Self(
                .POST, "/api/close", body: .small,
                ConsoleWriting.decoding(writing.close)),
            Self(.GET, "/api/changes") { ChangesResponse.response(to: $0, monitor) },
            Self(.GET, "/api/history", api.history),
            Self(.GET, "/api/compare", comparisons.compareMoments),
            Self(.POST, "/api/compare", body: .snapshot, comparisons.compareUpload),
        ]
    }

    /// Apache's commands, under `admin.commandURL`.
    static func commands(_ monitor: Monitor, at root: String) -> [AdminRoute] {
        let (commands, copies) = (
            AdminCommands(monitor: monitor, root: root), SnapshotCommands(monitor)
        )
        // Do not accept an upload if the restore will be refused anyway.
        let upload: Body = copies.refusalToRestore == nil ? .snapshot : .none
        let shed = ShedCommand(monitor: monitor)
        let routes = [
            Self(.GET, "/commands/snapshot", command: "snapshot", copies.snapshot),
            Self(.GET, "/commands/snap", command: "snapshot", copies.snapshot),
            Self(
                .POST, "/commands/restore", body: upload, command: "restore",
                copies.restore),
            Self(
                .POST, "/commands/rest", body: upload, command: "restore",
                copies.restore),
            Self(
                .POST, "/commands/shed", body: .small, command: ShedCommand.name,
                shed.response),
            Self(
                .POST, "/commands/shed_connections", body: .small,
                command: ShedCommand.name, shed.response),
            Self(.GET, "/commands/hash", command: "hash", commands.digests),
            Self(.GET, "/commands", commands.response),
            Self(.GET, "/commands/*", commands.response),
        ]
        return routes.map { route in
            var route = route
            route.path = root + route.path.dropFirst("/commands".count)
            return route
        }
    }
}
