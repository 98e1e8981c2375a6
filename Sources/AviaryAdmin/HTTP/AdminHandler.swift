import AviaryCore
import AviaryServer
import AviaryStorage
import AviaryWire
import NIOCore
import NIOHTTP1

/// One connection to the admin server, which handles one request at a time.
final class AdminHandler: ChannelDuplexHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundIn = HTTPServerResponsePart

    private enum State {
        /// Waiting for a request head.
        case idle
        /// Receiving the body, until it ends or exceeds the limit.
        case receiving(AdminRoute)
        /// An error response has been sent, and the rest of the body is discarded. Closing instead
        /// would make a client that is still sending miss the response.
        case discarding
        /// Waiting for the response to be written.
        case responding
        /// Sending a stream that watches its reader's progress itself, until the connection closes.
        case transferring
    }

    let remote: RemoteAddress
    /// See `AdminLimits.reserve`.
    var bufferedBytes = 0
    private let channel: any Channel
    private let routes: AdminRoutes
    private let limits: AdminLimits
    private var state = State.idle
    private var request: AdminRequest?
    private var version = HTTPVersion.http1_1
    private var isKeptAlive = true
    private var deadline: Scheduled<Void>?
    private var arrival = Caller.Arrival()
    private var isEncrypted = false
    private var certificate: String?
    private var isGuest = false

    init(_ channel: any Channel, _ routes: AdminRoutes, _ limits: AdminLimits) {
        self.channel = channel
        self.routes = routes
        self.limits = limits
        remote = RemoteAddress(channel.remoteAddress)
    }

    var isAdministrators: Bool { request?.principal.isAdministrator ?? false }

    /// Marks the connection as encrypted.
    ///
    /// Records the client's certificate; see `AdminRequest`.
    func secured(certificate name: String?, isGuest: Bool, isClient: Bool) {
        arrival.hasClientCertificate = isClient
        self.isGuest = isGuest
        isEncrypted = true
        certificate = name
    }

    func abort(_ reason: String) {
        routes.monitor.report("HTTP limit", of: remote, "closed an HTTP connection: \(reason)")
        channel.close(promise: nil)
    }

    func handlerAdded(context: ChannelHandlerContext) {
        limits.add(self)
        restartDeadline()
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        deadline?.cancel()
        request = nil
        limits.remove(self)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }

    /// A stream's deadline is extended as long as it makes progress.
    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        if case .body = unwrapOutboundIn(data) { restartDeadline() }
        context.write(data, promise: promise)
    }

    /// The deadline for receiving a whole request, or sending a whole response.
    private func restartDeadline() {
        deadline?.cancel()
        if case .transferring = state { return }
        deadline = channel.eventLoop.assumeIsolated().scheduleTask(in: limits.timeout) { [self] in
            if case .idle = state { return channel.close(promise: nil) }
            abort("its request took longer than admin.idleTimeout")
        }
    }

    // MARK: Requests

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch (unwrapInboundIn(data), state) {
        case (.head(let head), .idle): begin(head)
        case (.body(let bytes), .receiving(let route)): receive(bytes, for: route)
        case (.end, .receiving(let route)): run(route)
        case (.end, .discarding): finish()
        case (.head, _), (.body, _), (.end, _): break
        }
    }

    private func begin(_ head: HTTPRequestHead) {
        limits.touch(self)
        var request = AdminRequest(head)
        request.remote = remote
        request.arrival = arrival
        request.isEncrypted = isEncrypted
        request.certificate = certificate
        request.isGuest = isGuest
        self.request = request
        version = head.version
        isKeptAlive = head.isKeepAlive && version == .http1_1
        let isWaiting = head.headers.first(name: "Expect")?.lowercased() == "100-continue"
        do throws(AdminResponse) {
            try Self.check(head)
            let route = try routes.admit(&request)
            self.request = request
            state = .receiving(route)
            guard isWaiting else { return }
            if route.body == .none || route.body == .snapshot && request.upload == nil {
                isKeptAlive = false
                return run(route)
            }
            let head = HTTPResponseHead(version: .http1_1, status: .continue)
            channel.writeAndFlush(HTTPServerResponsePart.head(head), promise: nil)
        } catch {
            let hasBody =
                request.announcedBytes > 0 || head.headers.contains(name: "Transfer-Encoding")
            if hasBody {
                refuse(error)
                if isWaiting { finish() }
            } else {
                state = .responding
                send(error)
            }
        }
    }

    private static func check(_ head: HTTPRequestHead) throws(AdminResponse) {
        let length = head.headers.reduce(head.uri.utf8.count) {
            $0 + $1.name.utf8.count + $1.value.utf8.count + 4
        }
        if length > AdminRoutes.maximumHeadBytes {
            throw .text("the request headers are too large\n", status: .requestHeaderFieldsTooLarge)
        }
        if head.version == .http1_1, head.headers["Host"].count != 1 {
            throw .text("HTTP/1.1 needs one Host header\n", status: .badRequest)
        }
    }

    private func receive(_ bytes: ByteBuffer, for route: AdminRoute) {
        if let upload = request?.upload {
            restartDeadline()
            return upload.append(bytes)
        }
        guard case .json(let limit) = route.body else { return }
        let count = (request?.body.count ?? 0) + bytes.readableBytes
        if count > limit { return refuse(.tooLarge(limit)) }
        guard limits.reserve(count, for: self) else { return refuse(.busy) }
        request?.body += bytes.readableBytesView
    }

    private func refuse(_ response: AdminResponse) {
        state = .discarding
        isKeptAlive = false
        request?.body = []
        _ = write(response)
    }

    private func run(_ route: AdminRoute) {
        guard let request else { return }
        state = .responding
        restartDeadline()
        if route.isProbe { return send(route.handler(request)) }
        limits.run({ route.handler(request) }, for: self, on: channel.eventLoop, then: send)
    }

    // MARK: Responses

    private func send(_ response: AdminResponse) {
        switch response.stream {
        case .answer(let later):
            let answer = later(channel.eventLoop)
            _ = routes.pendingAnswers.enter(until: answer.map { _ in })
            answer.assumeIsolated().whenSuccess(send)
        case _ where !channel.isActive: break
        case nil:
            // End the upload first: the client may send the next upload as soon as it has the
            // response.
            request?.upload?.end()
            request?.body = []
            let fits = limits.reserve(response.body.utf8.count, for: self)
            write(fits ? response : .busy).assumeIsolated().whenSuccess { [self] in
                channel.eventLoop.yield { self.finish() }
            }
        case .events(let subscribe):
            if beginStream(response, byteCount: nil) { subscribe(channel) }
        case .takeOver(let start):
            beginTransfer()
            start(channel, version)
        case .snapshot(let content, let byteCount):
            guard limits.downloads.enter(until: channel.closeFuture) else {
                var response = AdminResponse.text(
                    "too many snapshots are being sent\n", status: .serviceUnavailable)
                response.headers = [("Retry-After", "10")]
                return send(response)
            }
            if beginStream(response, byteCount: byteCount) {
                beginTransfer()
                SnapshotDownload(
                    content(channel), to: channel, stallLimit: limits.timeout, routes.monitor
                ).sendNext()
            }
        }
    }

    private func beginTransfer() {
        state = .transferring
        deadline?.cancel()
    }

    private func write(_ response: AdminResponse) -> EventLoopFuture<Void> {
        let head = response.head(
            version, byteCount: response.body.utf8.count, isKeptAlive: isKeptAlive)

        // From 2.101.3 on, swift-nio fails the write of any body for HEAD, even an empty one.
        if request?.method == .HEAD {
            return channel.writeAndFlush(HTTPServerResponsePart.head(head))
        }

        channel.write(HTTPServerResponsePart.head(head), promise: nil)
        let body = ByteBuffer(string: response.body)
        return channel.writeAndFlush(HTTPServerResponsePart.body(.byteBuffer(body)))
    }

    /// Starts a streamed response, after which the connection is closed.
    ///
    /// - Returns: whether to send the body; false for HEAD.
    private func beginStream(_ response: AdminResponse, byteCount: Int?) -> Bool {
        let head = response.head(version, byteCount: byteCount, isKeptAlive: false)
        let written = channel.writeAndFlush(HTTPServerResponsePart.head(head))
        guard request?.method == .HEAD else { return true }
        written.whenComplete { [channel] _ in channel.close(promise: nil) }
        return false
    }

    /// NIO reads the next request once a response has ended. Writing the end only after the body is
    /// flushed provides back-pressure.
    private func finish() {
        let isKeptAlive = isKeptAlive
        state = isKeptAlive ? .idle : .responding
        request = nil
        bufferedBytes = 0
        channel.writeAndFlush(HTTPServerResponsePart.end(nil)).whenComplete { [channel] _ in
            if !isKeptAlive { channel.close(promise: nil) }
        }
    }
}
