import AviaryCore
import Logging

/// Opens ports, retrying while this server's name does not resolve: a pod's DNS record may appear
/// some time after it starts.
///
/// - Throws: any other error of `open`, or `CancellationError`.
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
