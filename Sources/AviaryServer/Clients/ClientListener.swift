import AviaryConfiguration
import AviaryCore
import AviarySockets
import AviarySystem
import AviaryTLS
import NIOCore
import NIOPosix
import Synchronization

/// Sets up client connections on a port that is TLS, plaintext or both.
struct ClientListener: Sendable {
    enum Encryption: Sendable {
        case none
        case required(ClientPortTLS)
        /// TLS or plaintext is detected from the first byte (port unification).
        case optional(ClientPortTLS)
    }

    let driver: ServerDriver
    let words: FourLetterWords
    let encryption: Encryption
    /// Whether TLS on `clientPort` is limited to callers that could reach `secureClientPort`.
    private let followsSecurePort: Bool
    private let backlog: CInt
    private let buffers: [(loop: any EventLoop, buffers: ReadBuffers)]

    /// The listen backlog. Deviation: Java's default of 50 drops clients when thousands reconnect.
    private static let defaultBacklog = 8192

    init(
        _ configuration: ServerConfiguration, _ driver: ServerDriver,
        _ words: FourLetterWords, encryption: Encryption
    ) {
        self.driver = driver
        self.words = words
        self.encryption = encryption
        followsSecurePort = configuration.encryption.statedClientPortUnification == nil
        let wanted = configuration.clientPortListenBacklog
        backlog = CInt(wanted > 0 ? wanted : Self.defaultBacklog)
        buffers = driver.loops.all.map { ($0, ReadBuffers()) }
    }

    var bootstrap: ServerBootstrap {
        let queue = tls.map { HandshakeQueue(limit: $0.handshakeLimit, driver) }
        return ServerBootstrap(group: driver.loops.clientGroup)
            .serverChannelOption(.backlog, value: backlog)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelInitializer { channel in
                // Pausing a port that also serves plaintext would hold up its health checks.
                if case .required = encryption { queue?.listen(on: channel) }
                return listenerKeptFromChildren(channel).flatMapThrowing {
                    let socket = try channel.withSocket { KernelSocket($0) }
                    socket?.limitAcceptedInput(to: BufferFloor.socketBytes)
                    try channel.pipeline.syncOperations.addHandler(
                        AcceptedChannelHandler { try prepare($0, queue) })
                }
            }
    }

    private var tls: ClientPortTLS? {
        switch encryption {
        case .none: nil
        case .required(let tls), .optional(let tls): tls
        }
    }

    /// Sets a client socket's options and handlers. NIO's bootstrap could do this too, but its
    /// chain of futures would account for a sixth of the cost of a connection.
    private func prepare(_ channel: any Channel, _ queue: HandshakeQueue?) throws {
        try channel.keepFromChildren()
        let loop = channel.eventLoop
        let own = buffers.first { $0.loop === loop }?.buffers ?? ReadBuffers()
        let options = channel.syncOptions
        try options?.setOption(.allowRemoteHalfClosure, value: true)
        // Read once per event: a second read that finds no data would add noticeably to the cost of
        // every request.
        try options?.setOption(.maxMessagesPerRead, value: 1)
        // A large reply stays allocated until its last byte is sent, but counts against the memory
        // budget only while the channel is unwritable. A low watermark of 1 keeps the channel
        // unwritable until the whole reply is sent.
        try options?.setOption(.writeBufferWaterMark, value: .init(low: 1, high: 64 << 10))
        let client = ClientConnectionHandler(
            driver: driver, words: words, buffers: own, isPlain: tls == nil)
        try options?.setOption(
            .recvAllocator, value: ReadBufferAllocator(own, limit: client.readLimit))
        guard let tls, let queue else {
            return try channel.pipeline.syncOperations.addHandler(client)
        }

        let first: FirstByte
        if case .required = encryption {
            let place = queue.enter(on: loop)
            channel.closeFuture.whenComplete { _ in place.leave() }
            first = FirstByte { byte, channel in
                guard byte == FirstByte.ofTLS else {
                    place.leave()
                    return tls.refuse(byte, on: channel, driver)
                }
                try encrypt(channel, of: client, with: tls, own, place)
                return true
            }
        } else {
            first = FirstByte { byte, channel in
                guard byte == FirstByte.ofTLS, offersTLS(on: channel) else {
                    client.usePlaintext(on: channel, from: RemoteAddress(channel.remoteAddress))
                    return true
                }
                let gate = HandshakeGate()
                try channel.pipeline.syncOperations.addHandler(gate, position: .before(client))
                let waiting = NIOLoopBound(gate, eventLoop: loop)
                let place = queue.enter(on: loop) { waiting.value.open() }
                channel.closeFuture.whenComplete { _ in place.leave() }
                try encrypt(channel, of: client, with: tls, own, place)
                return true
            }
        }
        try channel.pipeline.syncOperations.addHandlers([first, client])
    }

    /// A site may have bound its secure port to a private network. A default must not let
    /// certificates be used from any other.
    private func offersTLS(on channel: any Channel) -> Bool {
        guard followsSecurePort else { return true }
        let remote = RemoteAddress(channel.remoteAddress)
        let local = RemoteAddress(channel.localAddress)
        return words.monitor.boundPorts.withLock { $0.isReached(.secure, by: remote, at: local) }
    }

    /// Adds TLS in front of the client's handler. Both ports use this, and so make the same demands.
    private func encrypt(
        _ channel: any Channel, of client: ClientConnectionHandler, with tls: ClientPortTLS,
        _ buffers: ReadBuffers, _ place: HandshakeQueue.Place
    ) throws {
        let ciphertext = CiphertextHandler(buffers)
        let plaintext = PlaintextHandler(above: ciphertext)
        try channel.pipeline.syncOperations.addHandlers(
            [ciphertext, plaintext], position: .before(client))
        try tls.context.accept(
            channel, at: .before(plaintext), expecting: tls.expectation(of: channel),
            within: tls.handshakeTime
        ) { result in
            place.leave()
            tls.context.clientExpiries.note(result, on: channel)
            client.secured(result.mapError(tls.explained), by: plaintext)
        }
    }
}
