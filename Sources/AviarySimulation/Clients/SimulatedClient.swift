import AviaryCore
import AviaryWire
import DequeModule
import NIOCore

/// A client of the ensemble: keeps a session, moves it from server to server, and sends requests.
final class SimulatedClient {
    enum Phase: Hashable {
        case disconnected
        case connecting
        /// The connect request has been sent.
        case greeting
        case established
        /// The client has sent closeSession, and is waiting for the reply.
        case closing
    }

    let index: Int
    let knobs: Knobs
    var random: SeededRandom
    var phase = Phase.disconnected
    var wire: Wire?
    /// The only member that the client connects to; nil for any.
    var server: Int?
    /// A reconfiguration to ask for as soon as the client has a session.
    var reconfiguration: ClientOperation.Request?
    var session = SessionID.none
    /// From the last handshake.
    var password: [UInt8]?
    /// Whether the current handshake asks for another client's session.
    var isTakingOver = false
    /// The session timeout of the current connection, in microseconds.
    var timeout: Int64
    var service = ServiceChecker()
    /// Whether the client accepts a read-only server, and whether it is connected to such a server
    /// now.
    let takesReadOnly: Bool
    var isReadOnly = false
    /// Whether the session was local when the client tried to resume it. If so, a server may refuse
    /// it even if it has been upgraded meanwhile.
    var asksForLocal = false
    /// Whether the server has offered Keeper's extensions on this connection.
    var hasExtensions = false
    var lastZxidSeen = Zxid.zero
    var lastXid: Int32 = 0
    var pending: Deque<ClientOperation> = []
    /// Watches by path, and the zxid since which they are set.
    var dataWatches = WatchedPaths()
    var childWatches = WatchedPaths()
    var lastHeard: Int64 = 0
    var lastSent: Int64 = 0
    var connectedAt: Int64 = 0
    private(set) var written = 0
    var lastSentWrite = 0
    /// The ephemerals created in this session, if `ephemeralsPerSession` is set.
    private var ephemeralsMade = 0
    /// Whether a write was sent and acknowledged after the faults ended.
    var hasWrittenSince = false

    init(_ index: Int, _ knobs: Knobs, seed: UInt64) {
        self.index = index
        self.knobs = knobs
        timeout = knobs.sessionTimeout
        random = SeededRandom(seed: seed)
        takesReadOnly = random.below(2) == 0
    }

    var isTiredOfReading: Bool { isReadOnly && random.below(40) == 0 }

    /// The session, if it is established on the current connection.
    var establishedSession: SessionID? {
        phase == .established || phase == .closing ? session : nil
    }

    /// Whether the session is still local, as far as the client has seen.
    func hasLocalSession(in model: TreeModel) -> Bool {
        knobs.localSessions && model.creation(of: session).map { lastZxidSeen < $0.zxid } ?? true
    }

    // MARK: Workload

    func nextXid() -> Int32 {
        lastXid += 1
        return lastXid
    }

    /// A random request.
    func makeRequest() -> ClientOperation.Request {
        if let request = makeCountedRequest() { return request }
        if knobs.changesSettings, random.below(6) == 0 { return makeSettingsRequest() }
        if hasExtensions, random.below(2) == 0 { return makeKeeperRequest() }
        if knobs.reconfigures, knobs.reconfiguresAtRandom, random.below(25) == 0 {
            return makeReconfiguration()
        }
        if knobs.syncsOften, index % 2 == 1, random.below(8) > 0 { return .sync(path()) }
        let watch = random.below(3) == 0
        switch random.below(20) {
        case 0...2: return .create(path(), data: data(), .persistent)
        case 3: return .create(Self.ephemeralPath(random.below(4)), data: data(), .ephemeral)
        case 4: return .create("/q/s-", data: data(), .persistentSequential)
        case 5: return .create("/q/e-", data: data(), .ephemeralSequential)
        case 6, 7:
            return .delete(random.below(3) == 0 ? Self.ephemeralPath(random.below(4)) : path())
        case 8...11: return .setData(path(), data: data())
        case 12: return .multi(path(), path(), data: data())
        case 13: return .sync(path())
        case 14...16: return .getData(path(), watch: watch)
        case 17: return .exists(path(), watch: watch)
        case 18: return .getChildren(random.below(2) == 0 ? "/q" : topPath(), watch: watch)
        default:
            return random.below(30) == 0
                ? .close : .exists(Self.ephemeralPath(random.below(4)), watch: watch)
        }
    }

    func makeWrite(padding count: Int) -> ClientOperation.Request {
        let padding = repeatElement(UInt8(ascii: "."), count: count)
        return .setData(TreeModel.sequenceParent, data: data() + padding)
    }

    /// Makes each member a voter or an observer, or leaves it out, at random.
    private func makeReconfiguration() -> ClientOperation.Request {
        var voters: [Int] = []
        var observers: [Int] = []
        for member in 0..<knobs.members {
            switch random.below(6) {
            case 0: break
            case 1: observers.append(member)
            default: voters.append(member)
            }
        }
        return .reconfigure(voters: voters, observers: observers)
    }

    /// Creates ephemerals with about every second request, and closes the session at
    /// `ephemeralsPerSession`.
    private func makeCountedRequest() -> ClientOperation.Request? {
        guard knobs.ephemeralsPerSession > 0 else { return nil }
        if ephemeralsMade >= knobs.ephemeralsPerSession { return .close }
        guard random.below(2) == 0 else { return nil }
        ephemeralsMade += 1
        return .create("/q/e-", data: data(), .ephemeralSequential)
    }

    /// Forgets the session and its watches.
    func forget() {
        session = .none
        password = nil
        ephemeralsMade = 0
        dataWatches.removeAll()
        childWatches.removeAll()
    }

    static func ephemeralPath(_ number: Int) -> Path { Path("/e\(number)") }

    static let topCount = 3

    func topPath() -> Path { Path("/n\(random.below(Self.topCount))") }

    func path() -> Path {
        let top = topPath()
        return random.below(2) == 0 ? top : top.child(Array("c\(random.below(2))".utf8))
    }

    /// Data that is unique to each write.
    func data() -> [UInt8] {
        written += 1
        let padding = String(repeating: ".", count: random.below(40))
        return Array("\(index)-\(written)\(padding)".utf8)
    }
}

extension Path {
    init(_ string: String) {
        self.init(Array(string.utf8))
    }
}

/// Watches that are set, sorted by path.
struct WatchedPaths {
    struct Watch {
        let path: Path
        /// The client had seen all changes up to this zxid when it set the watch.
        var since: Zxid
        /// The node did not exist when the watch was set.
        var isForCreation: Bool
        /// Set on an earlier connection, and not yet re-registered on this one.
        var isStale = false
    }

    private(set) var all: [Watch] = []

    subscript(path: Path) -> Watch? { all.first { $0.path == path } }

    /// Adds a watch. If the path is already watched, the earlier `since` is kept.
    mutating func add(_ path: Path, since: Zxid, isForCreation: Bool) {
        if let index = all.firstIndex(where: { $0.path == path }) {
            all[index].since = min(all[index].since, since)
            return
        }
        let index = all.firstIndex { $0.path > path } ?? all.count
        all.insert(Watch(path: path, since: since, isForCreation: isForCreation), at: index)
    }

    @discardableResult
    mutating func remove(_ path: Path) -> Bool {
        let count = all.count
        all.removeAll { $0.path == path }
        return all.count < count
    }

    mutating func removeAll() { all.removeAll() }

    /// Marks all watches as stale after a disconnect.
    mutating func age() {
        for index in all.indices { all[index].isStale = true }
    }

    /// Marks all watches as re-registered at this zxid.
    mutating func renew(at zxid: Zxid, where isThere: (Path) -> Bool) {
        for index in all.indices {
            all[index].isStale = false
            all[index].since = max(all[index].since, zxid)
            all[index].isForCreation = !isThere(all[index].path)
        }
    }
}
