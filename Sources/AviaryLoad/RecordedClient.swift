import AviaryCore
import AviaryWire

/// A client as the history stores it. It is formatted as a `LoadClient` only when somebody asks.
struct RecordedClient: Hashable, Sendable {
    private static let maximumIdentityBytes = 256

    var session = SessionID.none
    var host: ByteString?
    var identity: Identity?
    var tenant: String?

    var withoutSession: Self { Self(host: host, identity: identity, tenant: tenant) }

    /// A session seldom has more than one entry, so its id is enough.
    func hash(into hasher: inout Hasher) {
        guard session == .none else { return hasher.combine(session) }
        hasher.combine(host)
        hasher.combine(identity)
    }
}

extension RecordedClient {
    init(_ source: LoadSource, in reading: LoadReading) {
        (session, host) = (source.session, source.host)
        (identity, tenant) = (reading.identity(of: source), reading.tenant(of: source))
        if let bytes = identity?.id.bytes, bytes.count > Self.maximumIdentityBytes {
            identity?.id = ByteString(Array(bytes.prefix(Self.maximumIdentityBytes)))
        }
    }
}

/// A sample as the history stores it.
struct RecordedSample: WeightedSample, Sendable {
    enum Operation: Sendable {
        case request(OpCode)
        case stream(String)
    }

    let client: RecordedClient
    let operation: Operation
    let path: [UInt8]
    var counts: LoadCounts

    var entry: LoadReport.Entry {
        let name =
            switch operation {
            case .request(let code): "\(code)"
            case .stream(let name): name
            }
        return LoadReport.Entry(
            client: LoadClient(client), operation: name,
            path: path.isEmpty ? nil : String(decoding: path, as: UTF8.self), counts: counts)
    }
}
