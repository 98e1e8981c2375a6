/// Everything that a server does outside a session's ordinary requests, and who may ask for it.
///
/// Words and routes find their action here, so one without a row is not served. The table in
/// docs/access.md is generated from the rows, and `test_administrators` tries each entry.
package enum Action: CaseIterable, Sendable {
    case monitor, sendListedWord, seeDigests, browse, edit
    case seeLoad, diagnose, seeMembers, seePrivate
    case follow, backUp, downloadSnapshot, restore, seeHistory, closeSession, shed, reload
    case changeMembers, clearLossReport

    /// The callers that may do an action. The raw values are the manual's words.
    package enum Callers: String, Sendable {
        case anyone
        case whitelist = "anyone, if whitelisted"
        /// Anyone if there is no whitelist, or if it has the word.
        case unlessUnlisted =
            "administrators; anyone if `hash` is whitelisted or no whitelist is set"
        /// Those who could open a session. ACLs apply.
        case clients = "clients and administrators"
        /// Anyone if the word is whitelisted; without a whitelist, callers on loopback.
        case monitors = "administrators and monitors"
        case grantees = "administrators and grantees"
        case administrators
    }

    package struct Row: Sendable {
        /// The subject of a sentence.
        package let title: String
        package let callers: Callers
        var commands: [String] = []
        package var words: [String] = []
        /// As in `GET /api/node`, with the default `admin.commandURL`.
        package var routes: [String] = []
        package var offSwitch: Switch?
        /// Other words that open this action to anyone, if they are whitelisted.
        package var impliedBy: [String] = []
    }

    /// A setting that turns an action off for everybody.
    package struct Switch: Sendable {
        let line: String
        package let message: String
        package let isOff: @Sendable (AdminConfiguration) -> Bool
    }

    package init?(word: String) {
        guard let action = Self.byWord[word] else { return nil }
        self = action
    }

    package init?(route: String) {
        guard let action = Self.allCases.first(where: { $0.row.routes.contains(route) }) else {
            return nil
        }
        self = action
    }

    package var row: Row {
        switch self {
        case .monitor:
            Row(
                title: "monitoring and logging in", callers: .anyone, commands: ["status"],
                words: ["srvr", "wait", "sasl"], routes: Self.publicRoutes)
        case .sendListedWord:
            Row(
                title: "sending Apache's other four letter words", callers: .whitelist,
                words: Self.listedWords)
        // A digest can confirm a guess at a value that an ACL hides.
        case .seeDigests:
            Row(
                title: "reading the tree's digests over HTTP", callers: .unlessUnlisted,
                routes: ["GET /commands/hash"], impliedBy: ["hash"])
        case .browse:
            Row(
                title: "browsing nodes", callers: .clients,
                routes: [
                    "GET /api/children", "GET /api/node", "GET /api/owner", "GET /api/search",
                    "GET /api/export", "GET /api/below",
                ])
        case .edit:
            Row(
                title: "editing nodes", callers: .clients,
                routes: ["POST /api/create", "POST /api/set", "POST /api/acl", "POST /api/delete"],
                offSwitch: .writing)
        case .seeLoad:
            Row(title: "seeing the load", callers: .monitors, commands: ["top"], words: ["load"])
        case .diagnose:
            Row(
                title: "running all checks", callers: .monitors, commands: ["doctor"],
                words: ["diag"])
        case .seeMembers:
            Row(
                title: "seeing the state of every member", callers: .monitors, words: ["mbrs"],
                impliedBy: ["mntr", "diag"])
        case .seePrivate:
            Row(
                title: "seeing identities, hidden paths and the root's ACL",
                callers: .administrators, words: ["racl"])
        case .follow:
            Row(
                title: "following a subtree", callers: .grantees, commands: ["changes"],
                words: ["feed"], routes: ["GET /api/changes"])
        case .backUp:
            Row(
                title: "backing up over the network", callers: .administrators,
                commands: ["backup", "backup --follow"], words: ["snap"], offSwitch: .backups)
        case .downloadSnapshot:
            Row(
                title: "downloading a snapshot", callers: .administrators,
                routes: ["GET /commands/snapshot", "GET /commands/snap"], offSwitch: .snapshots)
        case .restore:
            Row(
                title: "replacing the tree", callers: .administrators,
                routes: ["POST /commands/restore", "POST /commands/rest"], offSwitch: .restoring)
        case .seeHistory:
            Row(
                title: "reading past values", callers: .administrators,
                routes: ["GET /api/history", "GET /api/compare", "POST /api/compare"])
        case .closeSession:
            Row(
                title: "closing a session", callers: .administrators, routes: ["POST /api/close"],
                offSwitch: .writing)
        case .shed:
            Row(
                title: "moving clients", callers: .administrators, commands: ["shed"],
                words: ["shed"], routes: ["POST /commands/shed", "POST /commands/shed_connections"])
        case .reload:
            Row(
                title: "reloading the configuration", callers: .administrators,
                commands: ["reload"], words: ["rlod"])
        case .clearLossReport:
            Row(
                title: "clearing the report of a data loss with `stat_reset`",
                callers: .administrators)
        // These are writes of a session, so the leader's `WritePreparer` asks `Privileges` itself.
        case .changeMembers:
            Row(
                title: "changing the members or the leader", callers: .administrators,
                commands: ["ensemble"])
        }
    }

    private static let byWord = Dictionary(
        uniqueKeysWithValues: allCases.flatMap { action in action.row.words.map { ($0, action) } })

    private static let listedWords = [
        "conf", "cons", "crst", "dirs", "dump", "envi", "gtmk", "hash", "isro", "mntr", "ruok",
        "srst", "stat", "stmk", "wchc", "wchp", "wchs",
    ]

    private static let publicRoutes = [
        "GET /metrics", "GET /livez", "GET /readyz", "GET /commands", "GET /commands/*", "GET /",
        "GET /console/*", "GET /api/state", "GET /api/events", "GET /api/ensemble",
        "GET /api/sessions", "GET /api/load", "GET /api/watches", "GET /api/storage",
        "GET /api/findings", "GET /api/settings", "GET /api/login", "POST /api/login",
        "POST /api/logout", "POST /api/unlock", "POST /api/lock",
    ]

    /// The table, in Markdown.
    package static var manual: String {
        let lines = allCases.map(\.row).map { row in
            let lists = [
                row.commands, row.words, row.routes, row.offSwitch.map { [$0.line] } ?? [],
            ]
            let cells = lists.map { $0.map { "`\($0)`" }.joined(separator: ", ") }
            return
                "| \(row.title) | \(row.callers.rawValue) | \(cells.joined(separator: " | ")) |\n"
        }
        return
            "| action | who | commands | four letter words | routes | turned off by |\n|---|---|---|---|---|---|\n"
            + lines.joined()
    }
}

extension Action.Switch {
    fileprivate static let writing = Self(
        line: "console.readOnly=true",
        message: "Nothing can be changed here: console.readOnly is set.",
        isOff: { $0.isConsoleReadOnly })
    fileprivate static let backups = Self(
        line: "networkBackup.enabled=false",
        message:
            "network backups are disabled; set networkBackup.enabled=true, which overrides admin.snapshot.enabled",
        isOff: { !$0.servesBackups })
    fileprivate static let snapshots = Self(
        line: "admin.snapshot.enabled=false", message: "admin.snapshot.enabled is false",
        isOff: { !$0.servesSnapshots })
    fileprivate static let restoring = Self(
        line: "admin.restore.enabled=false", message: "admin.restore.enabled is false",
        isOff: { !$0.takesSnapshots })
}
