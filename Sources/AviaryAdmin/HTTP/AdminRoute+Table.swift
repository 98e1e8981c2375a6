import AviaryConfiguration
import AviaryServer
import NIOHTTP1

/// The routing table: every HTTP endpoint, and who may call it.
extension AdminRoute {
    static func metrics(_ monitor: Monitor) -> AdminRoute {
        Self(.GET, "/metrics", .anyone) { request in
            let names = request.query.filter { $0.name == "name[]" }.map(\.value)
            return AdminResponse(
                contentType: "text/plain; version=0.0.4; charset=utf-8",
                body: monitor.page(of: names, where: monitor.metricFilter(for: request.principal)))
        }
    }

    static func probes(_ monitor: Monitor, _ heartbeat: Heartbeat) -> [AdminRoute] {
        let probes = HealthProbes(monitor: monitor, heartbeat: heartbeat)
        return [
            Self(.GET, "/livez", .probe) { _ in probes.live },
            Self(.GET, "/readyz", .probe) { probes.ready(forPod: $0.value("pod") != nil) },
        ]
    }

    static func console(_ monitor: Monitor, _ logins: ConsoleLogins) -> [AdminRoute] {
        let api = ConsoleAPI(monitor, logins)
        let accounts = ConsoleAccounts(
            monitor: monitor, logins: logins, settings: monitor.settings.admin)
        let writing = ConsoleWriting(monitor: monitor)
        let (survey, report) = (MemberSurvey(monitor), EnsembleReport(monitor: monitor))
        let comparisons = Comparisons(monitor)
        return [
            Self(.GET, "/", .anyone, ConsoleFile.response),
            Self(.GET, "/console/*", .anyone, ConsoleFile.response),
            Self(.GET, "/api/state", .anyone) { _ in .json(api.state) },
            Self(.GET, "/api/events", .anyone, api.events),
            Self(.GET, "/api/ensemble", .anyone) { _ in survey.response(report.members) },
            Self(.GET, "/api/sessions", .anyone) { .json(api.sessions(for: $0.principal)) },
            Self(.GET, "/api/load", .anyone, LoadSurvey(monitor).response),
            Self(.GET, "/api/watches", .anyone) { .json(api.watches(for: $0.principal)) },
            Self(.GET, "/api/storage", .anyone) { _ in StorageReport(monitor: monitor).response },
            Self(.GET, "/api/findings", .anyone) { _ in survey.response(report.findings) },
            Self(.GET, "/api/settings", .anyone) { _ in .json(SettingsReport(monitor: monitor).json)
            },
            Self(.GET, "/api/login", .anyone, accounts.account),
            Self(.POST, "/api/login", .anyone, body: .small, accounts.logIn),
            Self(.POST, "/api/logout", .anyone, body: .small, accounts.logOut),
            Self(.POST, "/api/unlock", .anyone, body: .small, accounts.unlock),
            Self(.POST, "/api/lock", .anyone, body: .small, accounts.lock),
            Self(.GET, "/api/children", .reader, api.children),
            Self(.GET, "/api/node", .reader, api.node),
            Self(.GET, "/api/owner", .reader) { api.owner($0, survey) },
            Self(.GET, "/api/search", .reader, api.search),
            Self(.GET, "/api/export", .reader, api.export),
            Self(.GET, "/api/below", .reader, writing.below),
            Self(
                .POST, "/api/create", .writer, body: .large, ConsoleWriting.decoding(writing.create)
            ),
            Self(
                .POST, "/api/set", .writer, body: .large, ConsoleWriting.decoding(writing.setData)),
            Self(.POST, "/api/acl", .writer, body: .large, ConsoleWriting.decoding(writing.setACL)),
            Self(
                .POST, "/api/delete", .writer, body: .large, ConsoleWriting.decoding(writing.delete)
            ),
            Self(
                .POST, "/api/close", .writingAdministrator, body: .small,
                ConsoleWriting.decoding(writing.close)),
            // The stream checks the caller's grant itself, for as long as it lasts.
            Self(.GET, "/api/changes", .anyone) { ChangesResponse.response(to: $0, monitor) },
            Self(.GET, "/api/history", .administrator, api.history),
            Self(.GET, "/api/compare", .administrator, comparisons.compareMoments),
            Self(.POST, "/api/compare", .administrator, body: .snapshot, comparisons.compareUpload),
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
        return [
            Self(.GET, "\(root)/snapshot", .administrator, command: "snapshot", copies.snapshot),
            Self(.GET, "\(root)/snap", .administrator, command: "snapshot", copies.snapshot),
            Self(
                .POST, "\(root)/restore", .administrator, body: upload, command: "restore",
                copies.restore),
            Self(
                .POST, "\(root)/rest", .administrator, body: upload, command: "restore",
                copies.restore),
            Self(
                .POST, "\(root)/shed", .administrator, body: .small, command: ShedCommand.name,
                shed.response),
            Self(
                .POST, "\(root)/shed_connections", .administrator, body: .small,
                command: ShedCommand.name, shed.response),
            Self(.GET, root, .anyone, commands.response),
            Self(.GET, "\(root)/*", .anyone, commands.response),
        ]
    }
}
