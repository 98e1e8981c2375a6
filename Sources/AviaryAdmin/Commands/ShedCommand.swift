import AviaryCore
import AviaryServer
import AviaryWire
import NIOCore
import NIOHTTP1

/// Closes a share of this server's client connections, so that their clients move to other members.
///
/// Source: Commands.ShedConnectionsCommand, ZooKeeper 3.10. Deviations: the share is exact instead of
/// a probability, and `session` or `host` narrow the selection.
struct ShedCommand: Sendable {
    static let name = "shed_connections"

    private struct Body: Decodable {
        let percentage: Int?
        let session: String?
        let host: String?
    }

    private struct AnyValue: Decodable {
        init(from decoder: any Decoder) {}
    }

    let monitor: Monitor

    func response(to request: AdminRequest) -> AdminResponse {
        guard monitor.status.isServing else {
            return .command(Self.name, error: AdminCommands.notServing)
        }
        if request.body.isEmpty { return refusal("Request body is required") }
        guard let body = request.decodedBody(as: Body.self) else {
            return refusal("Invalid JSON or failed to read request body; percentage is an integer")
        }
        guard let percentage = body.percentage ?? (body.session ?? body.host).map({ _ in 100 })
        else {
            return refusal("Missing required parameter: percentage")
        }
        guard (0...100).contains(percentage) else {
            return refusal("Percentage must be between 0 and 100")
        }
        // A misspelled filter must not shed everybody.
        let keys = request.decodedBody(as: [String: AnyValue].self)?.keys
        if let key = keys?.first(where: { !["percentage", "session", "host"].contains($0) }) {
            return refusal("Unknown parameter: \(key)")
        }
        // Nor must a null one, which a script gets for a row of aviary top that has no session.
        if body.session == nil, keys?.contains("session") == true {
            return refusal("Session must not be null")
        }
        if body.host == nil, keys?.contains("host") == true {
            return refusal("Host must not be null")
        }
        if let host = body.host, (try? SocketAddress(ipAddress: host, port: 0)) == nil {
            return refusal("Host must be an IP address")
        }
        var session: SessionID?
        if let text = body.session {
            guard text.hasPrefix("0x"), let number = UInt64(text.dropFirst(2), radix: 16) else {
                return refusal("Session must be hexadecimal, as in 0x100000a4c3e0001")
            }
            session = SessionID(Int64(bitPattern: number))
        }
        let host = body.host.map { RemoteAddress(ipAddress: $0, port: 0).host }
        let count = monitor.shed(Shedding(percentage: percentage, session: session, host: host))
        monitor.audit(.shed, of: session ?? .none, by: request.principal.caller, isSuccess: true)
        return .command(
            Self.name,
            [("connections_shed", .number(count)), ("percentage_requested", .number(percentage))],
            error: nil)
    }

    private func refusal(_ reason: String) -> AdminResponse {
        .command(Self.name, error: reason, status: .badRequest)
    }
}
