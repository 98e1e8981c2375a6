import AviaryCore
import NIOHTTP1
import Zab

/// What the admin server answers to which address. It knows no socket.
struct AdminRoutes: Sendable {
    let monitor: Monitor
    let heartbeat: Heartbeat
    let browserGuard: BrowserGuard
    /// Where Apache's commands are; nil: only metrics are served.
    let commandPath: String?
    private let consoleAPI: ConsoleAPI
    private let visitors: Visitors
    private let accounts: ConsoleAccounts
    private let writing: ConsoleWriting
    private let copies: TreeCopies
    private let uploads: UploadPlace

    init(
        monitor: Monitor, heartbeat: Heartbeat, browserGuard: BrowserGuard, commandPath: String?
    ) {
        self.monitor = monitor
        self.heartbeat = heartbeat
        self.browserGuard = browserGuard
        self.commandPath = commandPath
        consoleAPI = ConsoleAPI(monitor)
        let logins = ConsoleLogins()
        visitors = Visitors(host: monitor.host, logins: logins)
        accounts = ConsoleAccounts(
            host: monitor.host, logins: logins,
            settings: monitor.configuration.configuration.admin)
        writing = ConsoleWriting(host: monitor.host, accounts: accounts)
        copies = TreeCopies(monitor)
        uploads = UploadPlace(below: monitor.configuration.configuration.dataDir)
    }

    /// Above what the console sends: a node's data may take a third more as JSON.
    private static let longestBody = 4 << 20
    /// A name and a password.
    private static let longestBodyOfStrangers = 16 << 10

    /// How many bytes of a request's body are read; nil: it is of no interest.
    func longestBody(of request: AdminRequest) -> Int? {
        guard isForConsole(request), request.method == .POST, !isForComparison(request) else {
            return nil
        }
        let isKnown = visitors.visitor(of: request).login != nil
        return isKnown ? Self.longestBody : Self.longestBodyOfStrangers
    }

    /// Where the request's body goes, if it is a snapshot from somebody who may send one.
    func upload(for request: AdminRequest) -> Upload? {
        let isForComparison = isForComparison(request)
        guard isForComparison || isForRestoring(request), browserGuard.refusal(of: request) == nil,
            browserGuard.refusal(ofOrigin: request) == nil
        else { return nil }
        let visitor = visitors.visitor(of: request)
        let refusal =
            isForComparison ? copies.refusal(of: visitor) : copies.refusalToRestore(visitor)
        return refusal == nil ? uploads.begin() : nil
    }

    /// With a snapshot of another server.
    private func isForComparison(_ request: AdminRequest) -> Bool {
        isForConsole(request) && request.path == "/api/compare" && request.method == .POST
    }

    private func isForRestoring(_ request: AdminRequest) -> Bool {
        request.method == .POST
            && commandName(of: request).flatMap { TreeCopies.names[$0] } == "restore"
    }

    private func isForConsole(_ request: AdminRequest) -> Bool {
        commandPath != nil && request.path.hasPrefix("/api/")
    }

    /// The server's state, as each event has it.
    var state: String { consoleAPI.state.line }

    func response(to request: AdminRequest) -> AdminResponse {
        if let refusal = browserGuard.refusal(of: request) {
            return .text("\(refusal)\n", status: .forbidden)
        }
        var request = request
        request.visitor = visitors.visitor(of: request)
        switch request.path {
        case "/metrics": return read(request) { metrics(request) }
        case "/livez" where commandPath != nil: return read(request) { live }
        case "/readyz" where commandPath != nil: return read(request) { ready }
        case "/api/events" where commandPath != nil:
            return AdminResponse(
                stream: .events(
                    withChanges: request.visitor.refusalOfNodes(by: monitor.host) == nil),
                contentType: "text/event-stream", body: "")
        case _ where commandPath != nil:
            if let answer = console(request) { return answer }
            return command(request)
        default: return Self.notFound
        }
    }

    private func read(_ request: AdminRequest, _ answer: () -> AdminResponse) -> AdminResponse {
        [.GET, .HEAD].contains(request.method) ? answer() : .notAllowed("GET, HEAD")
    }

    private func metrics(_ request: AdminRequest) -> AdminResponse {
        let names = request.query.filter { $0.name == "name[]" }.map(\.value)
        return AdminResponse(
            contentType: "text/plain; version=0.0.4; charset=utf-8", body: monitor.page(of: names))
    }

    private var live: AdminResponse {
        heartbeat.isAlive
            ? .text("alive\n")
            : .text("the server has not moved for 10 s\n", status: .serviceUnavailable)
    }

    private var ready: AdminResponse {
        guard heartbeat.isAlive else { return live }
        let (mode, servesClients, zxid, reason) = monitor.host.enter { core, _, _ in
            (core.mode, core.servesClients, core.tree.lastProcessedZxid, core.reasonNotToServe)
        }
        var members: [(key: String, value: JSON)] = [
            ("role", .string(mode)), ("zxid", .string("\(zxid)")),
        ]
        if !servesClients { members.append(("reason", .string(reason))) }
        return .json(.object(members), status: servesClients ? .ok : .serviceUnavailable)
    }

    /// Nil: nothing of the console is there.
    private func console(_ request: AdminRequest) -> AdminResponse? {
        if isForConsole(request), !ConsoleAPI.openCalls.contains(request.path),
            let refusal = request.visitor.refusalOfNodes(by: monitor.host)
        {
            return .error(refusal, .unauthorized)
        }
        if isForComparison(request) {
            if let refusal = browserGuard.refusal(ofOrigin: request) {
                return .error(refusal, .forbidden)
            }
            if let (status, _) = copies.refusal(of: request.visitor) {
                return .error("This is for administrators. Log in as one.", status)
            }
            return consoleAPI.comparison(with: request.upload, request)
        }
        if isForConsole(request) {
            if request.method == .POST, let refusal = browserGuard.refusal(ofWrite: request) {
                return .error(refusal, .forbidden)
            }
            if let answer = accounts.response(to: request) ?? writing.response(to: request) {
                return answer
            }
        }
        let answer = ConsoleFile.named(request.path) ?? consoleAPI.response(to: request)
        return answer.map { answer in read(request) { answer } }
    }

    // MARK: Commands

    private func command(_ request: AdminRequest) -> AdminResponse {
        guard let name = commandName(of: request) else { return Self.notFound }
        if request.method == .POST, let refusal = browserGuard.refusal(ofOrigin: request) {
            return .text("\(refusal)\n", status: .forbidden)
        }
        if request.method != .OPTIONS && request.method != .TRACE,
            let answer = copies.response(to: name, request)
        {
            return answer
        }
        switch request.method {
        case .GET, .HEAD: break
        case .OPTIONS:
            var response = AdminResponse.text("")
            response.headers = [("Allow", "GET, HEAD, OPTIONS")]
            return response
        case .TRACE: return .text("", status: .forbidden)
        default: return .notAllowed("GET, HEAD, OPTIONS")
        }
        if name.isEmpty { return list }
        return AdminCommands(monitor: monitor).answer(to: name, request)
    }

    /// Empty: the list of all is asked for. Nil: no command.
    private func commandName(of request: AdminRequest) -> String? {
        guard let commandPath, request.path.hasPrefix(commandPath) else { return nil }
        let rest = request.path.dropFirst(commandPath.count)
        return rest.isEmpty || rest.first == "/" ? String(rest.dropFirst()) : nil
    }

    private static let notFound = AdminResponse.text(
        "nothing is here; see /\n", status: .notFound)

    private var list: AdminResponse {
        let lines = AdminCommands.primaryNames.map { name in
            "<a href=\"\(commandPath ?? "")/\(name)\">\(name)</a>\n<br/>\n"
        }
        return AdminResponse(contentType: "text/html; charset=utf-8", body: lines.joined())
    }
}

extension ServerCore {
    fileprivate var reasonNotToServe: String {
        if role != .looking { return "the leader serves no clients (leaderServes=no)" }
        if isWaitingForDisk { return "this member's disk has not caught up" }
        if dataCondition != .sound {
            return "this member's data is damaged, and waits for repair from a leader"
        }
        if staysOut { return "this member's data conflicts with the leader's; see its log" }
        return "there is no leader: a majority of the members has to reach each other"
    }
}
