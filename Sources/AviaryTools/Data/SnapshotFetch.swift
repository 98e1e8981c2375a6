import AviaryClient
import AviaryCommandLine
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire
import NIOCore
import NIOPosix

/// Downloads a snapshot from a server's TLS client port, with the four letter word `snap`.
enum SnapshotFetch {
    /// How long the server may send nothing before the download fails.
    private static let stallLimit = TimeAmount.seconds(60)

    /// Writes a snapshot with every write that was acknowledged before the call. It is not verified yet.
    ///
    /// - Returns: the file's name.
    static func run(
        _ servers: ServerOptions, tls: ClientTLS, into directory: String
    ) async throws -> String {
        // After a sync, this server's tree has every acknowledged write, even if it is a follower.
        let (server, synced) = try await servers.withSession { zk in
            let server = zk.connectedServer
            try await zk.submit(.sync()).value
            return (server == zk.connectedServer ? server : nil, zk.lastZxid)
        }
        guard let server else {
            throw StorageError(.failed, "the connection to the server was lost; try again")
        }
        let host = try ConnectString(server).hosts[0]
        let transport = try Transport.tls(tls)
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let channel = try await transport.connect(host, loop, stallLimit).get()
        try await transport.secure?(channel, host, stallLimit).get()
        return try await loop.flatSubmit {
            let done = loop.makePromise(of: String.self)
            do {
                try channel.pipeline.syncOperations.addHandlers(
                    IdleStateHandler(readTimeout: stallLimit),
                    Receiver(from: server, atLeast: synced, into: directory, done))
            } catch {
                done.fail(error)
            }
            return done.futureResult
        }.get()
    }

    /// Writes on the event loop, so that a slow disk slows the download instead of filling memory.
    private final class Receiver: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        typealias OutboundOut = ByteBuffer

        private static let maximumLineByteCount = 1024

        private let server: String
        private let synced: Zxid
        private let directory: String
        private let done: EventLoopPromise<String>
        private var firstLine: [UInt8] = []
        private var file: (name: String, descriptor: Descriptor)?
        private var failure: (any Error)?

        init(
            from server: String, atLeast synced: Zxid, into directory: String,
            _ done: EventLoopPromise<String>
        ) {
            self.server = server
            self.synced = synced
            self.directory = directory
            self.done = done
        }

        func handlerAdded(context: ChannelHandlerContext) {
            guard context.channel.isActive else { return channelInactive(context: context) }
            context.writeAndFlush(wrapOutboundOut(ByteBuffer(string: "snap")), promise: nil)
            context.channel.setOption(.autoRead, value: true).whenFailure { _ in }
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            guard failure == nil else { return }
            do {
                try take(Array(unwrapInboundIn(data).readableBytesView))
            } catch {
                errorCaught(context: context, error: error)
            }
        }

        private func take(_ bytes: [UInt8]) throws(StorageError) {
            if let file {
                return try attempt("write \(directory)/\(file.name)") {
                    try file.descriptor.write(bytes)
                }
            }
            firstLine += bytes
            guard let end = firstLine.firstIndex(of: UInt8(ascii: "\n")) else {
                if firstLine.count > Self.maximumLineByteCount { throw unsupported }
                return
            }
            let line = Path.shown(Array(firstLine[..<end]))
            let prefix = "snapshot 0x"
            guard line.hasPrefix(prefix), let zxid = UInt64(line.dropFirst(prefix.count), radix: 16)
            else { throw StorageError(.failed, "\(server) refused the backup: \(line)") }
            // One name may resolve to several servers, so this connection may reach a different one
            // than the session did.
            guard Zxid(Int64(bitPattern: zxid)) >= synced else {
                throw StorageError(
                    .failed,
                    "the snapshot from \(server) lacks acknowledged writes up to \(synced); name a "
                        + "member itself in --server, not a load balancer")
            }
            let name = "snapshot.\(String(zxid, radix: 16))"
            let descriptor = try attempt("create \(directory)/\(name)") {
                try Descriptor.open("\(directory)/\(name)", .overwrite, permissions: 0o600)
            }
            file = (name, descriptor)
            try take(Array(firstLine[(end + 1)...]))
        }

        private var unsupported: StorageError {
            StorageError(
                .failed,
                "\(server) sent no snapshot; for Apache ZooKeeper or an older Aviary, run aviary backup "
                    + "on the server with its zoo.cfg")
        }

        func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
            guard event is IdleStateHandler.IdleStateEvent else { return }
            errorCaught(context: context, error: StorageError(.failed, "\(server) timed out"))
        }

        /// A broken connection is not treated as a failure here, because the snapshot's checksum
        /// shows later whether the download is complete.
        func errorCaught(context: ChannelHandlerContext, error: any Error) {
            if failure == nil, error is StorageError { failure = error }
            context.close(promise: nil)
        }

        func channelInactive(context: ChannelHandlerContext) {
            defer { file.take()?.descriptor.close() }
            if let failure { return done.fail(failure) }
            guard let file else { return done.fail(unsupported) }
            done.completeWith(
                Result {
                    try attempt("sync \(directory)/\(file.name)") { try file.descriptor.sync() }
                    return file.name
                })
        }
    }
}
