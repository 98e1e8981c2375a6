/// What is fuzzed: each target takes any bytes, and stops the program if something that must hold
/// does not. Nothing is random in it: the same bytes do the same again.
package enum FuzzTarget: String, CaseIterable, Sendable {
    /// A fresh connection's first frame, and what follows.
    case handshake
    /// Requests on established sessions, cut into socket reads, with the disk at any pace.
    case frames
    /// The body of a multi or multiRead.
    case multi
    /// ClickHouse Keeper's requests.
    case keeper
    /// Tokens of SASL DIGEST-MD5.
    case sasl
    /// The texts that say who may authenticate by SASL.
    case saslUsers = "sasl-users"
    /// A transaction log.
    case transactionLog = "transaction-log"
    /// A snapshot.
    case snapshot
    /// A file with keys, certificates or revocations.
    case keyStore = "key-store"
    /// A peer's certificates, and the one that is trusted.
    case chain
    /// Packets on the quorum port, in either direction.
    case quorumPackets = "quorum-packets"
    /// Frames on the election port.
    case votes
    /// A request to the admin server.
    case httpRoutes = "http-routes"
    /// The JSON parsers of the server and of the recipes.
    case json

    /// To be called once before the first input.
    package func prepare() async throws {
        if self == .httpRoutes { try await FuzzHTTP.start() }
    }

    package func run(_ bytes: [UInt8]) {
        switch self {
        case .handshake: fuzzHandshake(bytes)
        case .frames: fuzzFrames(bytes)
        case .multi: fuzzMulti(bytes)
        case .keeper: fuzzKeeper(bytes)
        case .sasl: fuzzSASL(bytes)
        case .saslUsers: fuzzSASLUsers(bytes)
        case .transactionLog: fuzzTransactionLog(bytes)
        case .snapshot: fuzzSnapshot(bytes)
        case .keyStore: fuzzKeyStore(bytes)
        case .chain: fuzzChain(bytes)
        case .quorumPackets: fuzzQuorumPackets(bytes)
        case .votes: fuzzVotes(bytes)
        case .httpRoutes: FuzzHTTP.run(bytes)
        case .json: fuzzJSON(bytes)
        }
    }

    /// Longer inputs are of no use: in bytes.
    package var maximumByteCount: Int {
        switch self {
        case .handshake, .frames, .multi, .keeper: 8192
        case .sasl, .saslUsers, .quorumPackets, .votes, .httpRoutes, .json: 4096
        case .transactionLog, .snapshot: 20_000
        case .keyStore, .chain: 8192
        }
    }

    /// Where in an input the frames begin, each with its length before it; nil if it has none.
    package func framesStart(in bytes: [UInt8]) -> Int? {
        switch self {
        case .handshake, .frames:
            guard bytes.count > 2 else { return nil }
            let start = 2 + Int(bytes[1])
            return start < bytes.count ? start : nil
        case .votes: return bytes.isEmpty ? nil : 0
        case .multi, .keeper, .sasl, .saslUsers, .transactionLog, .snapshot, .keyStore,
            .chain, .quorumPackets, .httpRoutes, .json:
            return nil
        }
    }
}
