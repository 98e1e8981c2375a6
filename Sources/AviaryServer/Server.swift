package import AviaryConfiguration
import AviaryCore
import AviarySockets
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire
package import Logging
import NIOCore
import NIOPosix
import Zab

/// A running server, which has recovered its data and opened its ports.
package struct Server: Sendable {
    private let clients: ClientPorts
    private let socket: ClientSocket?
    let driver: ServerDriver
    let words: FourLetterWords
    private let admin: (any AdminService)?
    private let memberSASL: MemberSASL?
    private let auditLog: AuditLog?
    private let disk: DiskThreads
    private let logger: Logger

    /// Recovers the data and begins to listen.
    ///
    /// - Parameters:
    ///   - adminService: serves the admin port; if nil, the port stays closed.
    ///   - ownsProcess: whether the process's measured memory counts against the memory limit.
    ///   - failed: called after a fatal error, such as a permanent storage failure.
    package static func start(
        _ configuration: ServerConfiguration, admin adminService: (any AdminService.Type)? = nil,
        ownsProcess: Bool = false, logger: Logger,
        failed: @escaping @Sendable (LaunchError) -> Void
    ) async throws(LaunchError) -> Server {
        // These affect the whole process, so they come before any file is opened or thread is started.
        OwnProcess.raiseFileLimit()
        let loopCount = configuration.clientLoopCount(processors: Processors.usable)
        Memory.tune(loops: loopCount)

        // An unreadable key or secret should stop the start before a long recovery, not after it.
        var configuration = configuration
        var inputs = try StartupInputs(configuration, logger)
        let auditLog = try AuditLog(configuration, logger)

        let data = try await recover(configuration, logger)
        for note in data.notes { logger.log(note) }
        let replayed = data.replayed

        // The stored members overrule zoo.cfg, and may be the only place that names the secure port.
        configuration.adopt(data.membership)
        if inputs.tls == nil, configuration.encryption.isUsedByClients {
            inputs = try StartupInputs(configuration, logger)
        }
        let tls = inputs.tls
        let memberTLS = inputs.memberTLS

        // This looks up names, which can take seconds.
        NIOThreadPool.singleton.submit { [configuration] _ in
            if let warning = configuration.loopbackWarning() { logger.warning("\(warning)") }
        }

        let loops = try await ServerLoops(clientCount: loopCount)
        var core = ServerCore(
            settings: configuration.settingsForThisMachine,
            tree: data.tree,
            authentication: inputs.authentication,
            topology: configuration.topology(recovered: data.recovered),
            storedSupporters: data.supporters, randomSeed: .random(in: 1...UInt64.max),
            sessionIDKey: SipHashKey(
                low: .random(in: 0...UInt64.max), high: .random(in: 0...UInt64.max)),
            at: Clock.now)
        core.standaloneLossPoint = data.lossPoint
        let disk = DiskThreads(
            locks: data.locks, log: data.log, snapshots: data.snapshots, member: data.member,
            neededFiles: data.neededFiles, configuration, statistics: data.statistics,
            logger: logger
        ) { failed(LaunchError(message: $0.message, exitCode: 1)) }
        let driver = ServerDriver(
            core: core, loops: loops, disk: disk,
            logger: logger, reports: configuration.clientReports, auditLog: auditLog,
            ownsProcess: ownsProcess, failed: failed)
        driver.refreshMemoryLimit()

        let text = ConfigurationText(
            configuration, [tls?.context, memberTLS?.context], inputs.sessionSecrets)
        let words = FourLetterWords(whitelist: configuration.answeredWords, Monitor(driver, text))
        let loop = driver.mainLoop
        let clients = ClientPorts(configuration, tls, driver, words, logger)

        // Threads are running by now, so a failure has to end them.
        do throws(LaunchError) {
            // The core's first step begins an election, which needs the members' ports.
            try await driver.join(configuration, memberTLS, inputs.memberSASL, disk, clients)
            loop.execute { driver.links.value?.answerStatusRequests(with: words) }

            // A snapshot spares the next start the same replay.
            driver.start(ordersSnapshot: replayed > 0)
            lookAfter(driver, disk, words.monitor.loadRecorder, on: loop)
            reloadCertificates(tls, memberTLS, configuration, driver, on: loop, logger)

            // A standalone server closes its root before the first client can connect.
            await InitialTreeWriter(words.monitor, on: loop, logger)?.start()
            let socket = try await clients.open()
            let admin = try await adminService?.start(words.monitor, clients: tls?.context, logger)

            auditLog?.write(server: "serverStart", result: "success")
            return Server(
                clients: clients, socket: socket, driver: driver, words: words,
                admin: admin, memberSASL: inputs.memberSASL, auditLog: auditLog, disk: disk,
                logger: logger)
        } catch {
            await end(driver, disk, logger)
            throw error
        }
    }

    private static func recover(
        _ configuration: ServerConfiguration, _ logger: Logger
    ) async throws(LaunchError) -> sending DataDirectory {
        while true {
            do throws(StorageError) {
                return try DataDirectory(configuration)
            } catch {
                if error.isOutOfSpace {
                    await FullDiskWait(configuration: configuration, logger: logger).wait(
                        after: error)
                    if !Task.isCancelled { continue }
                }
                throw configuration.launchError(error)
            }
        }
    }

    /// Schedules the server's periodic housekeeping.
    private static func lookAfter(
        _ driver: ServerDriver, _ disk: DiskThreads, _ load: LoadRecorder, on loop: any EventLoop
    ) {
        driver.reportOversizedTree()
        MemoryWarning.start(on: loop, driver)
        let interval = TimeAmount.seconds(Memory.intervalSeconds)
        loop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in
            driver.tidyMemory()
            disk.lookAtHealth(of: driver)
            disk.retrySnapshotIfDue(driver)
            disk.replaceLostFiles(driver)
            driver.reportHeldBack()
        }
        loop.scheduleRepeatedTask(initialDelay: .seconds(1), delay: .seconds(1)) { _ in
            driver.reportMissingVoters()
            driver.measureMemory()
            load.record()
            guard driver.enter({ core, _, _ in core.wantsDiskProbes }) else { return }
            let event = QuorumPeer.Event.succession(
                .disksProbed(syncMilliseconds: disk.probeSyncs()))
            driver.enter { core, effects, now in core.step(.quorum(event), at: now, into: &effects)
            }
        }
    }

    private static func reloadCertificates(
        _ tls: ClientPortTLS?, _ memberTLS: MemberTLS?, _ configuration: ServerConfiguration,
        _ driver: ServerDriver, on loop: any EventLoop, _ logger: Logger
    ) {
        tls?.context.lookAfter(CertificateChecks(configuration, .clients), on: loop, logger)
        tls?.context.warnOfExpiringClients(on: loop, logger)
        memberTLS?.context.lookAfter(
            CertificateChecks(configuration, .members, clients: tls?.context),
            trial: memberTLS?.isSpoken == true
                ? HandshakeTrial(driver: driver, own: configuration.core.server, loop: loop) : nil,
            on: loop, logger)
    }

    /// The port that clients connect to; 0 once it is closed.
    package var port: Int { clients.plain?.number ?? clients.secure?.number ?? 0 }

    /// The plaintext client port; nil if there is none.
    package var plainPort: Int? { clients.plain?.number }

    /// The TLS client port; nil if there is none.
    package var securePort: Int? { clients.secure?.number }

    package var monitor: Monitor { words.monitor }

    /// Call after the client port has been announced.
    package func announceAdminServer() {
        admin?.announce()
    }

    /// Accepts Kerberos logins from these hosts before they are members, if the principal has this
    /// server's service name and realm. An ensemble with one voter needs this to grow, because the
    /// second voter must be connected before it can be added.
    package func expectMembers(at hosts: [String]) { memberSASL?.expect(hosts: hosts) }

    /// Replaces the passwords between members. Links that are open stay open.
    ///
    /// - Parameter accepted: the password of each user that other members may log in as.
    package func replaceMemberPasswords(user: String, accepted: [String: String]) {
        guard let password = accepted[user] else { return }
        memberSASL?.replacePasswords(
            own: SASLUsers.Login(user: user, password: password),
            accepted: Dictionary(accepted.map { (ByteString($0), ByteString($1)) }) { $1 })
    }

    /// Sets a second password between members, or removes it. This server accepts it, and tries it
    /// when a member refuses the first. It has no effect unless members log in with passwords.
    package func setMemberFallback(password: String?) {
        memberSASL?.setFallback(password: password)
    }

    /// The output of `mntr` and `cons`: one line per value and per connection.
    package var report: String { words.report() }

    /// Takes no more connections, lets each client go once it has its replies, and hands over the lead.
    /// Call `stop` afterwards.
    ///
    /// - Parameter isUrgent: ends the drain early.
    package func drain(until isUrgent: () -> Bool) async {
        // If a deleted log is closed now, the stop can still learn that its end is committed.
        disk.replaceLostFiles(driver)
        await closePorts()
        while !driver.enter({ core, effects, now in
            core.drain(at: now, isUrgent: isUrgent(), into: &effects)
        }) {
            try? await Task.sleep(for: .milliseconds(DrainStage.intervalMilliseconds))
        }
    }

    private func closePorts() async {
        await clients.close()
        do {
            try await socket?.close()
        } catch {
            logger.debug("closing the socket failed", metadata: ["error": "\(error)"])
        }
    }

    /// Closes the ports and every connection. Sessions are not closed; they remain in the stored
    /// data.
    package func stop() async {
        auditLog?.write(server: "serverStop", result: "invoked")
        driver.stop()
        await admin?.stop()
        await closePorts()
        await Self.end(driver, disk, logger)
        await auditLog?.close()
    }

    private static func end(
        _ driver: ServerDriver, _ disk: DiskThreads, _ logger: Logger
    ) async {
        driver.stop()
        await driver.part()
        do {
            // The disk threads report to the event loops, so they must stop first.
            try await disk.stop(driver)
            try await driver.shutDownLoops()
        } catch {
            logger.error("stopping threads failed", metadata: ["error": "\(error)"])
        }
    }
}

extension ServerConfiguration {
    /// Only a snapshot lets a purge free a log, so one must come long before the disk is full.
    private static let minimumLogsPerDisk = 8

    fileprivate var settingsForThisMachine: ServerSettings {
        var settings = coreSettings(freeDescriptors: OwnProcess.freeDescriptors)
        if autopurgeIntervalMilliseconds > 0, let disk = Files.space(at: logDirectory),
            disk.size > 0
        {
            settings.snapSizeLimitBytes = min(
                settings.snapSizeLimitBytes, disk.size / Self.minimumLogsPerDisk)
        }
        return settings
    }

    fileprivate var clientReports: ClientReports {
        ClientReports(
            secureClientPort: encryption.secureClientPort < 0 ? nil : encryption.secureClientPort)
    }

    func launchError(_ error: StorageError) -> LaunchError {
        let hint = inspection(after: error).map { "; inspect it with: \($0)" }
        return LaunchError(
            message: error.message + (hint ?? ""), exitCode: 1, isDenied: error.isDenied)
    }

    /// A command for inspecting the data after this error; nil unless the error is caused by
    /// corrupt or missing data.
    private func inspection(after error: StorageError) -> String? {
        guard error.code == .corrupt || error.code == .missing else { return nil }
        if let file = error.file, file.hasPrefix("log.") {
            return "aviary log --verify " + Words.forShell("\(logDirectory)/\(file)")
        }
        return "aviary data verify \(dataArguments)"
    }
}

extension Logger {
    fileprivate func log(_ note: StartupNote) {
        log(
            level: note.needsAction ? .warning : .notice, "recovery",
            metadata: ["note": "\(note.text)"])
    }
}
