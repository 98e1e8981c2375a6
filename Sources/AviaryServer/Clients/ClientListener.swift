import AviaryConfiguration
import AviaryCore
import AviarySockets
import AviaryTLS
import NIOCore
import NIOPosix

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
                queue?.listen(on: channel)
                return listenerKeptFromChildren(channel).flatMapThrowing {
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
        try options?.setOption(.recvAllocator, value: ReadBufferAllocator(own))
        guard let tls, let queue else {
            return try channel.pipeline.syncOperations.addHandler(client)
        }
        let place = queue.enter(on: loop)
        let isRequired = if case .required = encryption { true } else { false }
        let first = FirstByte { byte, channel in
            guard byte == FirstByte.ofTLS else {
                place.leave()
                if isRequired { return tls.refuse(byte, on: channel, driver) }
                driver.count { $0.addPlain(from: RemoteAddress(channel.remoteAddress)) }
                return true
            }
            let ciphertext = CiphertextHandler(own)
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
            return true
        }
        channel.closeFuture.whenComplete { _ in place.leave() }
        try channel.pipeline.syncOperations.addHandlers([first, client])
    }
}
