import AviaryCore
import Logging

/// Opens ports, and waits while a name of this server has no address: that of a pod may come some time
/// after its start.
///
/// - Throws: what `open` throws otherwise, and `CancellationError`.
func awaitingOwnName<Result: Sendable>(
    _ logger: Logger, _ open: () async throws -> Result
) async throws -> Result {
    var sparse = NoticePace(perMinute: 1)
    while true {
        do {
            return try await open()
        } catch let failure as ListeningSockets.Failure where failure.reason == .unknownName {
            logger.log(
                level: sparse.level(), "waiting for this server's own host name to resolve",
                metadata: ["address": "\(failure.endpoint)", "error": "\(failure)"])
        }
        try await Task.sleep(for: .seconds(1))
    }
}
