import AviaryServer
import AviaryStorage
import NIOCore
import NIOHTTP1

/// Sends the change feed over HTTP. The head waits for the first line, so that an early error decides the status.
struct ChangesResponse: StreamOutput {
    let channel: any Channel
    private let version: HTTPVersion
    private let hasBegun: NIOLoopBoundBox<Bool>

    /// The route `/api/changes`.
    static func response(to request: AdminRequest, _ monitor: Monitor) -> AdminResponse {
        // A misspelled parameter must not pass for a missing cursor or path.
        let names = request.query.map(\.name)
        guard request.method == .GET, names.allSatisfy(["path", "after"].contains),
            Set(names).count == names.count
        else {
            let error = FeedError(.malformed, "use GET, with path and after at most once each")
            return AdminResponse(
                status: .badRequest, contentType: contentType,
                body: String(decoding: error.line, as: UTF8.self))
        }
        let query = FeedQuery(path: request.value("path"), after: request.value("after"))
        // The console's cookie does not count, since a stream would outlive the login.
        var principal = request.principal
        principal.login = nil
        let caller = principal.caller
        let start: @Sendable (any Channel, HTTPVersion) -> Void = { channel, version in
            let output = ChangesResponse(
                channel: channel, version: version,
                hasBegun: NIOLoopBoundBox(false, eventLoop: channel.eventLoop))
            ChangeStream.start(query, for: caller, to: output, monitor)
        }
        return AdminResponse(stream: .takeOver(start), contentType: contentType, body: "")
    }

    private static let contentType = "application/jsonl"

    func send(_ bytes: ByteBuffer) -> EventLoopFuture<Void> {
        begin(.ok)
        return channel.writeAndFlush(HTTPServerResponsePart.body(.byteBuffer(bytes)))
    }

    func end(with error: FeedError) -> EventLoopFuture<Void> {
        let status: HTTPResponseStatus =
            switch error.kind {
            case .malformed: .badRequest
            case .forbidden: .forbidden
            case .diverged: .conflict
            case .expired: .gone
            case .behind, .busy: .serviceUnavailable
            }
        begin(status)
        let line = ByteBuffer(bytes: error.line)
        channel.write(HTTPServerResponsePart.body(.byteBuffer(line)), promise: nil)
        return channel.writeAndFlush(HTTPServerResponsePart.end(nil))
    }

    private func begin(_ status: HTTPResponseStatus) {
        if exchange(&hasBegun.value, with: true) { return }
        let head = AdminResponse(status: status, contentType: Self.contentType, body: "")
            .head(version, byteCount: nil, isKeptAlive: false)
        channel.write(HTTPServerResponsePart.head(head), promise: nil)
    }
}
