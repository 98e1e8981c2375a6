import AviaryConfiguration
import AviaryCore
import AviaryServer
import NIOHTTP1

/// Closes a share of this server's client connections, so that their clients move to other members.
///
/// Source: Commands.ShedConnectionsCommand, ZooKeeper 3.10. Deviations: the share is exact instead of
/// a probability, and `session` or `host` narrow the selection.
struct ShedCommand: Sendable {
    static let name = "shed_connections"

    private struct AnyValue: Decodable {
        init(from decoder: any Decoder) {}
    }

    let monitor: Monitor

    func response(to request: AdminRequest) -> AdminResponse {
        guard monitor.status.isServing else {
            return .command(Self.name, error: AdminCommands.notServing)
        }
        if request.body.isEmpty { return refusal("Request body is required") }
        guard let query = request.decodedBody(as: ShedQuery.self),
            let fields = request.decodedBody(as: [String: AnyValue?].self)
        else {
            return refusal("Invalid JSON or failed to read request body; percentage is an integer")
        }
        let order: Shedding
        do {
            order = try query.order()
        } catch {
            return refusal(error.reason)
        }
        // A misspelled filter must not shed everybody.
        if let key = fields.keys.first(where: { !["percentage", "session", "host"].contains($0) }) {
            return refusal("Unknown parameter: \(key)")
        }
        // Nor must a null one, which a script gets for a row of aviary top that has no session.
        if case .some(nil) = fields["session"] { return refusal("Session must not be null") }
        if case .some(nil) = fields["host"] { return refusal("Host must not be null") }
        let count = monitor.shed(order, by: request.principal.caller)
        return .command(
            Self.name,
            [
                ("connections_shed", .number(count)),
                ("percentage_requested", .number(order.percentage)),
            ],
            error: nil)
    }

    private func refusal(_ reason: String) -> AdminResponse {
        .command(Self.name, error: reason, status: .badRequest)
    }
}
