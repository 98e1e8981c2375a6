import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryDoctor
import AviarySystem
import AviaryWire

/// Reads and changes the settings in the ensemble's node, for `aviary config` and `aviary tenant`.
struct EnsembleSettingsEditor: Sendable {
    /// A reason not to write, including the remedy.
    struct Refusal: Error, CustomStringConvertible {
        let description: String
    }

    struct Outcome: Sendable {
        let before: EnsembleSettings
        let after: EnsembleSettings
        /// The members' answers after the change.
        let members: [SettingsMember]

        var isChanged: Bool { before != after }
    }

    /// A session without a chroot.
    let zk: ZooKeeper
    let probe: ServerProbe
    private let survey: QuickSurvey

    /// Every member, as it answered when the command began.
    var members: [SettingsMember] { survey.members }

    private static let pollInterval = Duration.milliseconds(50)
    /// Longer than a member that has lost its leader goes on serving.
    private static let lagLimit = Duration.seconds(15)

    /// Surveys the members, and runs `body` in a session.
    ///
    /// - Throws: an exit code, after printing the reason: 1 for a `Refusal` or invalid settings.
    static func run<Result: Sendable>(
        _ connection: AuthenticatedServers,
        _ body: (EnsembleSettingsEditor) async throws -> Result
    ) async throws -> Result {
        do {
            var probe = try ServerProbe(connection)
            probe.bypassesWhitelist = true
            let survey = try await QuickSurvey(probe)

            // A silent server would hold up the session for seconds.
            var options = try connection.options()
            options.server = survey.servingHosts.map(\.description).joined(separator: ",")
            return try await options.withSession { zk in
                try await body(EnsembleSettingsEditor(zk: zk, probe: probe, survey: survey))
            }
        } catch let refusal as Refusal {
            throw ToolExit.found(refusal.description)
        } catch let error as ConfigurationError {
            throw ToolExit.found(error.reason)
        } catch {
            throw ToolExit.unusable(because: error)
        }
    }

    /// Every member, with its present metrics. Those that did not answer at first are not waited for again.
    func measuredMembers() async -> [SettingsMember] {
        var survey = survey
        await survey.refresh(members.filter { $0.facts != nil }, asking: ["mntr"])
        return survey.members
    }

    /// The committed settings; empty if there is no node.
    func read() async throws -> EnsembleSettings {
        try await retrying { try await zk.storedSettings().settings }
    }

    /// Asks the leader whether the caller may change the settings, and changes nothing.
    func checkPermission() async throws {
        try await retrying {
            do throws(ClientError) {
                let exists = try await zk.storedSettings().stat != nil
                try await Trial.run(on: zk) { write in
                    if exists {
                        write.setData(EnsembleSettings.path, [])
                    } else {
                        write.create(EnsembleSettings.path, [], acl: EnsembleSettings.acl)
                    }
                }
            } catch {
                if error.refusal == .noAuth { throw await notAnAdministrator() }
                throw error
            }
        }
    }

    /// Refuses while a member is known to ignore the node, since the settings would depend on who leads.
    func checkSupport() throws {
        let ignoring = members.filter(\.ignoresNode)
        if ignoring.isEmpty { return }
        throw Refusal(
            description:
                "\(ignoring.names) would ignore the ensemble's settings, as Apache and Aviary 1.1 do. "
                + "Upgrade every member first; until then, write the keys into each zoo.cfg")
    }

    func checkFilesAdmit(_ identity: String) throws {
        try members.filter { $0.report?.file.blockedIdentities.contains(identity) == true }
            .refuseIfAny(whoseFile: "has \(identity) in blockedIdentities")
    }

    static let saslAdvice =
        "add authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider to every "
        + "zoo.cfg, and restart the members one at a time"

    /// Whether the leader would count these identities' connections for their tenants.
    ///
    /// Tenants are matched like ACLs, which ignore SASL users without their provider, although those can
    /// log in. So this offers the leader such an ACL, as a trial.
    func recognizes(_ identities: [Identity]) async throws -> Bool {
        guard let user = identities.first(where: { $0.scheme == "sasl" }) else { return true }

        let (path, acl) = (ReservedPath.zookeeper / "trial", [ACL(.all, user.scheme, user.id)])
        return try await retrying {
            do throws(ClientError) {
                try await Trial.run(on: zk) { $0.create(path, [], acl: acl) }
                return true
            } catch {
                guard error.failedOperation != nil else { throw error }
                return error.refusal != .invalidACL
            }
        }
    }

    func checkRecognizes(_ identities: [Identity]) async throws {
        if try await recognizes(identities) { return }
        throw Refusal(
            description:
                "the servers apply neither limits nor ACLs to SASL users, even to those who can "
                + "log in; \(Self.saslAdvice). Nothing was changed")
    }

    /// Refuses a name that would silently apply to nobody.
    static func checkSpelling(of identities: [Identity]) throws {
        // A password's hash is refused for being one, and must not be printed.
        for identity in identities where identity.scheme != "digest" {
            guard let doubt = identity.doubt else { continue }
            throw Refusal(description: "\(identity.settingText.onOneLine) \(doubt)")
        }
    }

    /// Refuses a user whose session the members would close, because they demand another kind of login.
    func checkAdmitsLogins(of identities: [Identity]) throws {
        for member in members {
            guard let required = member.facts?.now.settings?["enforce.auth.schemes"] else {
                continue
            }
            let schemes = required.split(separator: ",").map(ByteString.init)
            guard
                let user = identities.first(where: {
                    $0.canBeBlocked && !schemes.contains($0.scheme)
                })
            else { continue }

            let way =
                required == "x509"
                ? "Let aviary tenant add issue a certificate, which a client without TLS can present "
                    + "through a tunnel; or write ssl.clientAuth=want and" : "Write"
            throw Refusal(
                description: "\(user.settingText) could not log in, because \(member.name) has "
                    + "enforce.auth.schemes=\(required). \(way) enforce.auth.schemes=\(required),"
                    + "\(user.scheme) into every zoo.cfg, and restart the members one at a time. "
                    + "Nothing was changed")
        }
    }

    /// Stores the result of `edit`, and waits until the members that serve have applied it.
    ///
    /// - Parameter edit: runs again after a concurrent change or a lost connection, so it must be idempotent.
    @discardableResult
    func change(_ edit: (inout EnsembleSettings) throws -> Void) async throws -> Outcome {
        // A write whose reply was lost may have succeeded, and the next attempt then finds nothing to do.
        var beforeLostWrite: EnsembleSettings?

        let (before, after, zxid) = try await retrying {
            let (current, stat) = try await zk.storedSettings()
            var next = current
            try edit(&next)
            if next == current { return (beforeLostWrite ?? current, next, stat?.mzxid ?? .zero) }

            try next.validate()
            do throws(ClientError) {
                return (current, next, try await write(next, replacing: stat))
            } catch {
                if error.outcome == .unknown { beforeLostWrite = current }
                throw await explained(error, changing: current, to: next)
            }
        }
        return Outcome(before: before, after: after, members: try await members(applying: zxid))
    }

    /// The members whose `zoo.cfg` has a key with this prefix, such as `tenant.billing.`.
    func members(defining prefix: String) -> [SettingsMember] {
        members.filter { $0.report?.fileDefines(prefix: prefix) == true }
    }

    /// The node stays even if it is empty. A new one would repeat its versions, and so hide a concurrent change.
    private func write(_ settings: EnsembleSettings, replacing stat: Stat?)
        async throws(ClientError) -> Zxid
    {
        let data = Array(settings.text.utf8)
        if let stat {
            return try await zk.setData(EnsembleSettings.path, data, version: stat.version).mzxid
        }
        return try await zk.create(EnsembleSettings.path, data, acl: EnsembleSettings.acl).stat
            .mzxid
    }

    private func members(applying zxid: Zxid) async throws -> [SettingsMember] {
        let deadline = ContinuousClock.now + Self.lagLimit
        var survey = survey
        var lagging: [SettingsMember] { survey.members.filter { $0.lags(behind: zxid) } }

        await survey.refresh(lagging)
        while !lagging.isEmpty {
            guard ContinuousClock.now < deadline else {
                throw ToolExit.unusable(
                    "the settings are stored, but not yet in force on \(lagging.names); "
                        + "`aviary doctor` shows why")
            }
            try await Task.sleep(for: Self.pollInterval)
            await survey.refresh(lagging)
        }

        for warning in survey.members.flatMap(\.warnings) {
            writeToStandardError("aviary: warning: \(warning)\n")
        }
        return survey.members
    }

    private func explained(
        _ error: ClientError, changing old: EnsembleSettings, to new: EnsembleSettings
    ) async -> any Error {
        if error.refusal == .noAuth { return await notAnAdministrator() }
        guard error.refusal == .badArguments else { return error }

        // The leader gives no reason. These two are all that `validate` cannot see.
        var reasons: [String] = []
        let added = new.blockedIdentities.filter { !old.blockedIdentities.contains($0) }
        let suspects = added.isEmpty ? new.blockedIdentities : added
        if !suspects.isEmpty {
            reasons.append(
                "\(suspects.joined(separator: " or ")) is an administrator, and cannot be blocked "
                    + "while a zoo.cfg names it as one")
        }
        let room = Tenant.maximumCount - new.tenants.count
        let mayBeFull = members.contains {
            $0.facts != nil && !$0.isKnown || $0.fileTenants.count > room
        }
        if mayBeFull || reasons.isEmpty {
            reasons.append(
                "there would be more than \(Tenant.maximumCount) tenants, with those of its zoo.cfg"
            )
        }
        return Refusal(
            description: "the leader refused the settings: " + reasons.joined(separator: "; or "))
    }

    private func notAnAdministrator() async -> Refusal {
        let own = (try? await zk.whoAmI()) ?? []
        let advice =
            own.contains(where: \.isAuthenticated)
            ? "Check the login, use a superuser's, or add this one to administrators in every zoo.cfg"
            : "Log in as one, with --auth or --client-dir; access.md says how to name the first"
        return Refusal(
            description: "only administrators may change the ensemble's settings, and the server "
                + "sees \(own.map(\.redactedText).joined(separator: " and ")). \(advice)")
    }

    /// Repeats `body` through an election, and after another client has written the node since it was read.
    private func retrying<Result>(_ body: () async throws -> Result) async throws -> Result {
        func isTransient(_ error: any Error) -> Bool {
            guard let error = error as? ClientError else { return false }
            return TreeChange.conflicts.contains { $0 == error.refusal }
                || Retry(zk, .background).isTransient(error)
        }
        return try await Retry.repeating(while: isTransient, body)
    }
}

extension EnsembleSettings {
    /// Adds to `blockedIdentities`, and keeps the others blocked.
    mutating func block(_ identity: String) {
        if !blockedIdentities.contains(identity) { blockedIdentities.append(identity) }
    }
}
