package import AviaryCore
package import AviaryLoad
package import AviaryText
package import AviaryWire
package import Zab

/// Facts about an Apache or Aviary ensemble, from two samples of each member. A fact that could not
/// be obtained is nil, and the checks that need it are reported as skipped.
package struct EnsembleFacts: Sendable {
    package var members: [MemberFacts]
    /// The member list from `/zookeeper/config`; nil if it could not be read, or the server is
    /// standalone.
    package var configuration: EnsembleConfiguration?
    /// The access control list of `/`.
    package var rootACL: [ACL]?
    /// Only an administrator learns these, from a member with `acl.inherit`.
    package var openNodes: OpenNodes?
    /// Whether the doctor connected with TLS or a login.
    package var isAuthenticated = false
    /// Whether servers answer, but none opened a session in time.
    package var doSessionsTimeOut = false
    /// Why a member was not found at the address that was guessed for it.
    package var failedGuesses: [ServerID: String] = [:]
    /// The members in `failedGuesses` whose host did not respond at all.
    package var unresponsive: [ServerID] = []
    /// The members that another member was asked about, and cannot reach either.
    package var down: [ServerID] = []
    /// The `aviary ensemble` command that has begun and not finished.
    package var unfinishedChange: String?
    /// The time between the two samples.
    package var seconds: Double
    /// How long it took to open a session, in milliseconds: two writes through the quorum.
    package var sessionMilliseconds: Int64?
    /// Each host in the member list that does not resolve to a usable address, with the problem;
    /// nil if no host was looked up.
    package var wrongNames: [(member: ServerID, host: String, problem: String)]? = []

    package init(members: [MemberFacts], seconds: Double) {
        self.members = members
        self.seconds = seconds
    }

    var view: EnsembleView? {
        configuration.map {
            EnsembleView($0, servers: members, unresponsive: unresponsive, down: down)
        }
    }

    /// The facts as of the first sample.
    var earlier: EnsembleFacts {
        var facts = self
        for index in members.indices { facts.members[index].now = members[index].before }
        return facts
    }

    /// Whether a probed server is known not to be a member: either its id is not in the member
    /// list, or it does not answer and all members were found at other addresses.
    package func isOutsider(_ server: MemberFacts) -> Bool {
        guard let view, server.listedAs == nil, server.now.mode != .standalone,
            server.now.mode != .leader
        else { return false }
        if let id = server.now.serverID { return view.configuration.member(id) == nil }
        return server.reach != .answers
            && view.configuration.members.allSatisfy {
                view[$0.id].mode != nil && view[$0.id].server != nil
            }
    }

    /// The members that the leader misses, and that were not found at any address. They may be the
    /// unidentified servers from `--server`, so they count only if they outnumber those.
    var missingMembers: [ServerID] {
        guard let view else { return [] }
        let missed = view.members(.down).filter { view[$0].server == nil }
        return missed.count > members.count { $0.id == nil && $0.now.mode == nil } ? missed : []
    }

    /// Whether nothing is known about the other members of a larger ensemble.
    var isOfOneMember: Bool {
        members.count == 1 && down.isEmpty && configuration?.members.count ?? 1 > 1
    }

    var serving: [MemberFacts] { members.filter { $0.now.mode != nil } }
    /// Whether any server can take writes. A read-only member serves, but has no quorum.
    var hasQuorum: Bool { serving.contains { $0.now.mode != .readOnly } }
    var leader: MemberFacts? {
        let leaders = members.distinctLeaders
        return leaders.first { $0.id != nil && $0.id == view?.leader } ?? leaders.first
    }

    /// Whether any server has answered a four letter word.
    func hasAnswer(to word: String) -> Bool { serving.contains { $0.now.hasAnswer(to: word) } }

    /// The advice for getting an answer to a four letter word. All words missing from the whitelist
    /// are combined into one piece of advice.
    func remedy(forMissing word: String) -> String {
        let failed = Set(serving.flatMap(\.now.failedWords))
        if failed.contains(word) {
            return "try again, since the server timed out or was in an election"
        }
        // Only Apache's servers have the problems that `dump` shows.
        let needsDump = serving.contains { $0.now.version?.isAviary != true }
        let missing = MemberSample.words.filter {
            $0 == word || !hasAnswer(to: $0) && !failed.contains($0) && ($0 != "dump" || needsDump)
        }
        return "add \(missing.joined(separator: ",")) to 4lw.commands.whitelist"
            + (isAuthenticated && !needsDump
                ? ", or log in as one of the administrators in zoo.cfg; a server logs why it refuses a login"
                : "")
    }

    /// From the ACL of `/` if the doctor may read it, and otherwise from a member's report.
    var rootAccess: RootAccess? {
        if let rootACL { return RootAccess(rootACL) }

        let reports = serving.map(\.now).filter { $0.value("root_open") != nil }
        guard let newest = reports.max(by: { $0.zxid ?? .zero < $1.zxid ?? .zero }) else {
            return nil
        }
        return RootAccess(
            isOpen: newest.value("root_open") == 1, isLocked: newest.value("root_locked") == 1)
    }

    /// The number of voters, as far as it is known.
    var voterCount: Int {
        configuration?.voters.count ?? serving.count { $0.now.mode != .observer }
    }
}

/// One member's two samples.
package struct MemberFacts: Sendable {
    package enum Reach: Sendable, Hashable {
        case answers
        /// The connection failed. The reason is a phrase to follow the server's name.
        case refused(String)
        /// The host does not respond. The reason is a phrase to follow the server's name.
        case unreachable(String)
        /// The server answers in another protocol, such as TLS.
        case unreadable
        /// The server accepts the connection, but sends nothing.
        case silent
        /// The server accepts the connection, and closes it at once.
        case closed

        /// The problem, as a phrase to follow the server's name; nil if it answers.
        package var problem: String? {
            switch self {
            case .answers: nil
            case .refused(let reason), .unreachable(let reason): reason
            case .unreadable: "does not answer as a ZooKeeper server does; it may be a TLS port"
            case .silent:
                "does not answer: its process or machine hangs, or a firewall drops packets"
            case .closed:
                "closes connections without an answer: maxClientCnxns is reached, or the TLS settings are wrong"
            }
        }
    }

    /// How the server was found.
    package enum Source: Sendable {
        /// At an address that was named or listed, or at a guessed one where it has proven to be the member.
        case direct
        /// At a guessed address, where nothing shows whether it is the member.
        case assumed
        /// Another member has asked it, and passed its answers on.
        case relayed
    }

    /// The address as it was probed, such as `zk1:2181`; `server 1` if the answers were relayed.
    package let name: String
    package var reach: Reach
    package var before: MemberSample
    package var now: MemberSample
    /// The server's id, if the member list has this address.
    package var listedAs: ServerID?
    package var source = Source.direct
    /// Whether Apache's admin commands answer on 8080 at an address that is not this machine's own.
    package var isAdminOpen = false
    /// How far the server's clock is ahead of this machine's, in milliseconds.
    package var clockOffset: Int64?
    /// The days until the server's certificate expires.
    package var certificateDaysLeft: Int?

    package init(_ name: String, reach: Reach, before: MemberSample, now: MemberSample) {
        self.name = name
        self.reach = reach
        self.before = before
        self.now = now
    }

    /// This server's member id; nil if it is unknown, or if the member list and the server
    /// disagree.
    package var id: ServerID? {
        guard let listedAs else { return now.serverID }
        return now.serverID ?? listedAs == listedAs ? listedAs : nil
    }

    /// What was assumed about this server, as a clause; nil if nothing was.
    package var assumption: String? {
        guard source == .assumed, let listedAs else { return nil }
        return "\(name) is assumed to be server \(listedAs), whose client port was guessed"
    }

    /// How many events a summary has counted between the samples, and their sum.
    func events(_ key: String) -> (count: Double, sum: Double)? {
        guard let count = now.count(key), let earlier = before.count(key), count >= earlier,
            let sum = now.sum(key), let earlierSum = before.sum(key)
        else { return nil }
        return (count - earlier, sum - earlierSum)
    }

    /// By how much a value of `mntr` has grown between the samples.
    func growth(_ key: String) -> Double? {
        guard let new = now.value(key), let old = before.value(key) else { return nil }
        return new - old
    }

    /// Whether a maximum or a count may have risen between the samples. A member that missed the first
    /// sample cannot show that it has not.
    func mayHaveRisen(_ figure: (MemberSample) -> Double?) -> Bool {
        guard let new = figure(now) else { return false }
        return figure(before).map { new > $0 } ?? true
    }
}

/// A member's answers at one moment, to the four letter words that it allows.
package struct MemberSample: Sendable {
    package var server = ServerSummary()
    /// The values of `mntr`, without the prefix `zk_`.
    package var values: [String: String]?
    /// The settings in `conf`.
    package var settings: [String: String]?
    /// The member list in `conf`.
    package var memberList: EnsembleConfiguration?
    package var connections: [ConnectionLine]?
    /// Each session's number of ephemeral nodes, and the total bytes of their paths.
    package var ephemerals: [(session: String, count: Int, bytes: Int)]?
    /// The directory sizes from `dirs`, in bytes.
    package var dataBytes: Int?
    package var logBytes: Int?
    /// From Aviary's `mntr`: the free and total bytes of the data disk or the log disk, whichever
    /// is fuller.
    package var disk: (free: Int, size: Int)?
    /// From `hash`: digests by zxid.
    package var digests: [String: String]?
    /// Whether the server answered that it is not serving requests.
    package var isWithoutQuorum = false
    /// From Aviary's `wait`: what a member without a leader is waiting for, and the remedy.
    package var waiting: String?
    /// From `wait` too: why `Log`, `dataDir` or `dataLogDir` cannot be written.
    var diskFaults: [String: String] = [:]
    /// From `wait` too: why a leader does not hand over to a voter with a higher priority.
    var priorityObstacle: String?
    /// From Aviary's `load`.
    package var load: LoadReport?
    /// Four letter words that failed for a reason other than the whitelist.
    package var failedWords: [String] = []

    package init() {}

    package var mode: ServerMode? { server.mode }

    package var serverID: ServerID? { setting("serverId").map { ServerID(Int64($0)) } }

    /// The leader that a follower names; only Aviary's followers report this.
    var leaderID: ServerID? { values?["leader_id"].flatMap { Int64($0) }.map { ServerID($0) } }

    /// The first member that keeps Keeper's extensions off, as this server sees it.
    var extensionBlocker: ServerID? {
        values?["keeper_extensions_missing_server_id"].flatMap { Int64($0) }.map { ServerID($0) }
    }

    /// The number of elections that the server has entered, including its first. Apache's servers
    /// also count elections caused by reconfigurations, and their attempts to join.
    var unplannedElections: Double? {
        value("leader_losses").map { $0 + 1 } ?? value("looking_count")
    }

    /// False if the disk is full or hung. Apache's servers do not report that.
    package var isLogWritable: Bool { server["Log"] == nil && value("log_writable") != 0 }

    /// What the server cannot write, and why, as a phrase to follow its name.
    package var diskProblem: String? {
        if !isLogWritable {
            return "cannot write its log: \(diskFaults["Log"] ?? "the disk is full or hung")"
        }
        for (key, metric) in [("dataDir", "data_dir_writable"), ("dataLogDir", "log_dir_writable")]
        where value(metric) == 0 || diskFaults[key] != nil {
            return "cannot write to its \(key)" + (diskFaults[key].map { ": \($0)" } ?? "")
        }
        return nil
    }

    /// The leader's synced followers, excluding non-voting ones (removed members that are still
    /// connected).
    package var syncedVotingFollowers: Int? {
        guard let all = values?["synced_followers"].flatMap({ Int32($0) }) else { return nil }
        let nonVoting = values?["synced_non_voting_followers"].flatMap { Int32($0) } ?? 0
        return Int(all) - Int(nonVoting)
    }

    /// Whether the server is running without a quorum.
    package var isLeaderless: Bool { isWithoutQuorum || mode == .readOnly }

    package var zxid: Zxid? { server.zxid }
    package var version: (number: String, isAviary: Bool)? { server.version }

    func hasAnswer(to word: String) -> Bool {
        switch word {
        case "mntr": values != nil
        case "conf": settings != nil
        case "cons": connections != nil
        case "dump": ephemerals != nil
        case "dirs": logBytes != nil
        case "hash": digests != nil
        default: true
        }
    }

    func value(_ key: String) -> Double? { values?[key].flatMap { Double($0) } }

    /// The mean of a summary, in the format of either of Apache's metrics providers.
    func mean(_ key: String) -> Double? {
        if let value = value("avg_\(key)") { return value }
        guard let sum = value("\(key)_sum"), let count = value("\(key)_count") else { return nil }
        return count == 0 ? 0 : sum / count
    }

    func count(_ key: String) -> Double? { value("cnt_\(key)") ?? value("\(key)_count") }
    func sum(_ key: String) -> Double? { value("sum_\(key)") ?? value("\(key)_sum") }
    func maximum(_ key: String) -> Double? {
        value("max_\(key)") ?? value("\(key){quantile=\"0.99\"}")
    }

    package func setting(_ key: String) -> Int? { settings?[key].flatMap { Int($0) } }
}

/// A client's connection, from `cons`.
package struct ConnectionLine: Sendable {
    package let address: String
    /// The address with its port.
    package let endpoint: String
    package let session: String?
    package let lastOperation: String?
    package let received: Int
    /// When the connection was established, in milliseconds since 1970.
    package let establishedAt: Int64?

    /// Parses a line of `cons`. Returns nil if the line does not describe a connection.
    package init?(_ line: Substring) {
        guard let slash = line.firstIndex(of: "/"), let bracket = line.lastIndex(of: "["),
            let open = line.lastIndex(of: "("), slash < bracket
        else { return nil }
        let endpoint = line[line.index(after: slash)..<bracket]
        self.endpoint = String(endpoint)
        address = String(endpoint[..<(endpoint.lastIndex(of: ":") ?? endpoint.endIndex)])
        var fields: [Substring: Substring] = [:]
        for part in line[line.index(after: open)...].split(whereSeparator: {
            $0 == "," || $0 == ")"
        }) {
            let sides = part.split(separator: "=", maxSplits: 1)
            if sides.count == 2 { fields[sides[0]] = sides[1] }
        }
        session = fields["sid"].map(String.init)
        lastOperation = fields["lop"].map(String.init)
        received = fields["recved"].flatMap { Int($0) } ?? 0
        establishedAt = fields["est"].flatMap { Int64($0) }
    }
}
