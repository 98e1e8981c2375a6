import AviaryConfiguration
import AviaryCore
import AviarySystem
import AviaryText
import AviaryWire
import Dispatch
import NIOCore
import Synchronization
import Zab

/// The four letter words, answered on the client port in place of a handshake.
///
/// Source: org.apache.zookeeper.server.command, ZooKeeper 3.9.5, whose output monitoring tools
/// parse.
final class FourLetterWords: Sendable {
    private let whitelist: FourLetterWordWhitelist
    let monitor: Monitor
    /// Builds long listings one at a time, to bound their memory.
    private let lists: DispatchQueue
    private var driver: ServerDriver { monitor.driver }
    private var configuration: ConfigurationText { monitor.configuration }

    init(
        whitelist: FourLetterWordWhitelist, _ monitor: Monitor,
        lists: DispatchQueue = DispatchQueue(label: "aviary.lists")
    ) {
        self.whitelist = whitelist
        self.monitor = monitor
        self.lists = lists
    }

    func with(whitelist: FourLetterWordWhitelist) -> FourLetterWords {
        FourLetterWords(whitelist: whitelist, monitor, lists: lists)
    }

    /// Deviation: Aviary's own word, which reports what a member without a leader is waiting for,
    /// and why a disk cannot be written.
    /// Like `srvr`, the word is always allowed. The report is not added to `srvr`, because scripts
    /// match the entire `srvr` response.
    static let waitingWord = "wait"

    func allows(_ word: String) -> Bool { word == Self.waitingWord || whitelist.allows(word) }

    /// Whether a connection's first bytes are a command, and not the start of a frame.
    static func isWord(_ word: String) -> Bool { Action(word: word) != nil }

    /// Whether the answer's size grows with the data, in which case it must not be built on an
    /// event loop.
    func isList(_ word: String) -> Bool {
        ["cons", "dump", "stat", "wchc", "wchp"].contains(word) && allows(word)
    }

    /// Answers on another thread, and calls `completion` on the channel's loop.
    func list(
        _ word: String, port: Int, for channel: any Channel,
        then completion: @escaping @Sendable (ByteBuffer) -> Void
    ) {
        answerOffLoop(for: channel, then: completion) { [self] in
            answer(to: word, mask: nil, port: port) ?? ""
        }
    }

    /// Builds a long answer on another thread, and calls `completion` on the channel's loop.
    func answerOffLoop(
        for channel: any Channel, then completion: @escaping @Sendable (ByteBuffer) -> Void,
        _ answer: @escaping @Sendable () -> String
    ) {
        lists.async { [self] in
            guard channel.isActive else { return }
            let bytes = ByteBuffer(string: answer())
            driver.execute(on: channel.eventLoop) { completion(bytes) }
        }
    }

    /// The full response, or nil for an unknown word.
    ///
    /// - Parameters:
    ///   - mask: the trace mask that follows `stmk`.
    ///   - isDiagnosis: `mntr` and `conf` then answer without a quorum, which Apache's do not.
    func answer(to word: String, mask: Int64?, port: Int, isDiagnosis: Bool = false) -> String? {
        guard allows(word) else { return Self.refusal(of: word) }
        let status = monitor.status
        let isLocal = isDiagnosis && OwnWord.localWords.contains(word)
        if !status.isServing, !isLocal, let answer = Self.answerWithoutQuorum(to: word) {
            return word == "srvr" ? answer + logLine : answer
        }
        switch word {
        case "ruok": return "imok"
        case Self.waitingWord:
            let priority = monitor.read { $0.handOverObstacle }.map {
                "Priority: \($0.explanation)\n"
            }
            let lines = status.waitingLine + driver.diskFaults.lines + (priority ?? "")
            return lines.isEmpty ? "Nothing to report\n" : lines
        case "isro": return status.isReadOnly ? "ro" : status.servesClients ? "rw" : "null"
        case "srvr": return status.heading + status.figures + logLine
        case "stat":
            return status.heading + "Clients:\n" + connections(brief: true) + status.figures
                + logLine
        case "cons": return connections(brief: false)
        case "conf": return configuration.text(port: port, status.ensemble, monitor.liveSettings)
        case "mntr": return MonitorText(monitor.metrics.filter(monitor.isForEveryClient)).text
        case "dump": return dump(at: status.now)
        case "wchs": return status.watchSummary
        case "wchp": return watchesByPath()
        case "wchc": return watchesBySession()
        case "dirs": return configuration.directories
        case "envi": return configuration.environment(version: AviaryVersion.zooKeeperText)
        case "stmk":
            if let mask { monitor.traceMask.withLock { $0 = mask } }
            return "\(monitor.traceMask.withLock { $0 })"
        case "gtmk": return "\(monitor.traceMask.withLock { $0 })"
        case "hash": return digests()
        case "srst":
            monitor.reset()
            return "Server stats reset.\n"
        case "crst":
            driver.enter { core, _, _ in core.resetConnectionStatistics() }
            return "Connection stats reset.\n"
        default: return nil
        }
    }

    static func refusal(of word: String) -> String {
        "\(word) is not executed because it is not in the whitelist.\n"
    }

    /// The reply of a server without a quorum; nil for words that need no quorum.
    private static func answerWithoutQuorum(to word: String) -> String? {
        switch word {
        case "ruok", "envi", "gtmk", "stmk", waitingWord: nil
        case "isro": "null"
        case "hash": "This ZooKeeper instance is not currently serving requests"
        default: "This ZooKeeper instance is not currently serving requests\n"
        }
    }

    // MARK: srvr, stat, cons

    /// Deviation: an extra line in `srvr` while the log cannot be written; Apache would exit
    /// instead. `srvr` carries the line because it is the only word that health checks can rely on.
    private var logLine: String { driver.isLogWritable ? "" : "Log: not writable\n" }

    private func connections(brief: Bool) -> String {
        monitor.read { $0.connectionViews }.map { Self.line($0, brief: brief) + "\n" }.joined()
            + "\n"
    }

    private static func line(_ view: ConnectionView, brief: Bool) -> String {
        let statistics = view.statistics
        // A connection that has sent a four letter word is no longer read.
        let isReading = view.session == .none && statistics.received > 0 ? 0 : 1
        var line =
            " /\(view.remote.host):\(view.remote.port)[\(isReading)]"
            + "(queued=\(view.queued),recved=\(statistics.received),sent=\(statistics.sent)"
        if !brief && view.session != .none {
            line += ",sid=\(view.session),lop=\(statistics.lastOperation?.shortName ?? "NA")"
            line += ",est=\(statistics.establishedAt),to=\(view.timeoutMilliseconds)"
            if statistics.lastCxid >= 0 {
                line += ",lcxid=0x" + String(statistics.lastCxid, radix: 16)
            }
            line += ",lzxid=\(statistics.lastZxid),lresp=\(statistics.lastResponseAt)"
            let latency = statistics.latency
            line += ",llat=\(latency.last),minlat=\(latency.minimum)"
            line += ",avglat=\(Int(latency.average)),maxlat=\(latency.maximum)"
        }
        return line + ")"
    }

    // MARK: dump, wchs

    private func dump(at now: Now) -> String {
        let (sessions, connections) = monitor.read { ($0.sessionsSnapshot, $0.connectionViews) }
        let (due, ephemerals) = (sessions.dueTimes, sessions.ephemerals)
        var text = "SessionTracker dump:\n"
        if let timeouts = sessions.learnerSessions {
            text += "Global Sessions(\(timeouts.count)):\n"
            for (session, timeout) in timeouts { text += "\(session)\t\(timeout)ms\n" }
        } else {
            let sessionCount = due.reduce(0) { $0 + $1.sessions.count }
            text += "Session Sets (\(due.count))/(\(sessionCount)):\n"
            for (at, sessions) in due {
                let wall = at - now.monotonicMilliseconds + now.wallMilliseconds
                text += "\(sessions.count) expire at \(Timestamp(milliseconds: wall).javaText):\n"
                for session in sessions { text += "\t\(session)\n" }
            }
        }
        text += "ephemeral nodes dump:\nSessions with Ephemerals (\(ephemerals.count)):\n"
        for (session, paths) in ephemerals {
            text += "\(session):\n"
            for path in paths { text += "\t\(path)\n" }
        }
        text += "Connections dump:\nConnections Sets (1)/(\(connections.count)):\n"
        text +=
            "\(connections.count) expire at \(Timestamp(milliseconds: now.wallMilliseconds).javaText):\n"
        for view in connections {
            text += "\tip: /\(view.remote.host):\(view.remote.port) sessionId: \(view.session)\n"
        }
        return text
    }

    private func watchesByPath() -> String {
        monitor.watchesByPath.map { path, sessions in
            "\(path)\n" + sessions.map { "\t\($0)\n" }.joined()
        }.joined() + "\n"
    }

    private func watchesBySession() -> String {
        var paths: [SessionID: [Path]] = [:]
        for (path, sessions) in monitor.watchesByPath {
            for session in sessions { paths[session, default: []].append(path) }
        }
        return paths.sorted { $0.key < $1.key }.map { session, paths in
            "\(session)\n" + paths.map { "\t\($0)\n" }.joined()
        }.joined() + "\n"
    }

    // MARK: mntr, hash

    /// The output of `mntr` and `cons`, regardless of the whitelist.
    func report() -> String { MonitorText(monitor.metrics).text + connections(brief: false) }

    private func digests() -> String {
        driver.enter { core, _, _ in core.digests }.map { zxid, digest in
            String(zxid.rawValue, radix: 16) + ": \(digest)\n"
        }.joined()
    }
}

extension ServerStatus {
    fileprivate var heading: String {
        "Zookeeper version: \(AviaryVersion.zooKeeperText)\n"
            + (isReadOnly ? "READ-ONLY mode; serving only read-only clients\n" : "")
    }

    fileprivate var figures: String {
        let latency = statistics.latency
        return """
            Latency min/avg/max: \(latency.minimum)/\(latency.average.javaText)/\(latency.maximum)
            Received: \(statistics.packetsReceived)
            Sent: \(statistics.packetsSent)
            Connections: \(connectionCount)
            Outstanding: \(outstandingCount)
            Zxid: \(zxid)
            Mode: \(mode)
            Node count: \(nodeCount)
            \(leads ? "Proposal sizes last/min/max: \(statistics.proposalSizes)\n" : "")
            """
    }

    fileprivate var watchSummary: String {
        "\(watches.connections) connections watching \(watches.paths) paths\n"
            + "Total watches:\(watches.watches)\n"
    }

    fileprivate var waitingLine: String {
        let explanation =
            isExcluded
            ? "this member's data conflicts with the leader's. If the ensemble has the right data, stop this "
                + "member, run `aviary data set-aside` on it, and start it again. Otherwise see \"A member "
                + "that does not join\" in operate.md"
            : waiting?.explanation(at: Instant(milliseconds: now.monotonicMilliseconds))
        return explanation.map { "Waiting: \($0)\n" } ?? ""
    }
}

extension OpCode {
    /// The abbreviation that `cons` shows for the last operation.
    package var shortName: String {
        switch self {
        case .createSession: "SESS"
        case .ping: "PING"
        case .create, .create2, .createTTL, .createContainer, .createIfNotExists: "CREA"
        case .delete, .deleteContainer, .tryRemove, .removeRecursive: "DELE"
        case .setData: "SETD"
        case .getData: "GETD"
        case .exists: "EXIS"
        case .getChildren, .getChildren2, .filteredList, .listWithStatAndData: "GETC"
        case .getACL: "GETA"
        case .setACL: "SETA"
        case .sync: "SYNC"
        case .multi: "MULT"
        case .multiRead: "MLTR"
        case .check, .checkNotExists, .checkStat: "CHEC"
        case .setWatches: "SETW"
        case .setWatches2: "STW2"
        case .addWatch: "ADDW"
        case .checkWatches: "CHKW"
        case .removeWatches: "REMW"
        case .getEphemerals: "GETE"
        case .getAllChildrenNumber: "GETACN"
        case .whoAmI: "HOMI"
        case .reconfig: "RECO"
        case .closeSession: "CLOS"
        case .notification, .auth, .sasl, .error: "NA"
        }
    }
}
