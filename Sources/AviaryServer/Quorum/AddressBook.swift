import AviarySockets
import Dispatch
import Logging
import NIOCore
import NIOPosix
import Synchronization

/// Resolves the members' host names in the background, and caches the results, so that an election
/// does not depend on DNS. Confined to the links' event loop.
final class AddressBook {
    typealias Answer = Result<[SocketAddress], UnknownHost>

    private struct Entry {
        var known: [SocketAddress]?
        /// The lookup in progress, if any.
        var running: EventLoopPromise<Answer>?
        var isSlow = false
    }

    /// How long a connection attempt waits for a fresh lookup if an earlier result is cached.
    private static let freshAnswerWait = TimeAmount.milliseconds(100)
    private static let slowLookUp = TimeAmount.seconds(1)
    private static let refreshInterval = TimeAmount.seconds(30)

    private let loop: any EventLoop
    private let logger: Logger
    private let resolve: @Sendable (String) -> Answer
    private var entries: [String: Entry] = [:]
    private var refresh: Scheduled<Void>?
    /// Passes lookup results to the event loop. Lookups cannot be cancelled, so they may outlive
    /// the loop.
    private let mailbox: Mailbox

    /// - Parameter resolve: may block.
    init(
        on loop: any EventLoop, logger: Logger,
        resolve: @escaping @Sendable (String) -> Answer = { host in
            Result { () throws(UnknownHost) in try SocketAddress.all(ofHost: host, port: 0) }
        }
    ) {
        self.loop = loop
        self.logger = logger
        self.resolve = resolve
        mailbox = Mailbox(loop)
    }

    /// Keeps these hosts' addresses cached, and evicts all other hosts.
    func track(_ hosts: [String]) {
        entries = entries.filter { hosts.contains($0.key) || $0.value.running != nil }
        for host in hosts where Self.literal(host) == nil { lookUp(host) }
        refresh?.cancel()
        refresh = loop.assumeIsolated().scheduleTask(in: Self.refreshInterval) { [weak self] in
            self?.track(hosts)
        }
    }

    func stop() {
        refresh?.cancel()
        mailbox.close()
        for entry in entries.values { entry.running?.fail(CancellationError()) }
        entries = [:]
    }

    /// Calls `answer` once, with the result of a fresh lookup, or with the cached addresses if the
    /// lookup is slow or gets no response.
    func addresses(of host: String, _ answer: @escaping (Answer) -> Void) {
        if let literal = Self.literal(host) { return answer(.success([literal])) }
        var answer = Optional(answer)
        if let known = entries[host]?.known {
            loop.assumeIsolated().scheduleTask(in: Self.freshAnswerWait) {
                answer.take()?(.success(known))
            }
        }
        lookUp(host).assumeIsolated().whenSuccess { answer.take()?($0) }
    }

    private static func literal(_ host: String) -> SocketAddress? {
        try? SocketAddress(ipAddress: host, port: 0)
    }

    /// Starts a lookup, or joins the one in progress for this host.
    @discardableResult
    private func lookUp(_ host: String) -> EventLoopFuture<Answer> {
        if let running = entries[host]?.running { return running.futureResult }
        let promise = loop.makePromise(of: Answer.self)
        entries[host, default: Entry()].running = promise
        let (book, start) = (NIOLoopBound(self, eventLoop: loop), NIODeadline.now())
        // A dedicated queue gets a thread immediately; the global queues have only one thread per
        // core.
        DispatchQueue(label: "look-up").async { [resolve, mailbox] in
            let answer = resolve(host)
            mailbox.post { book.value.finish(host, answer, after: .now() - start) }
        }
        return promise.futureResult
    }

    private func finish(_ host: String, _ answer: Answer, after time: TimeAmount) {
        guard var entry = entries[host], let promise = entry.running.take() else { return }
        if time >= Self.slowLookUp, !entry.isSlow {
            logger.warning(
                "slow DNS look-up; check the name servers in /etc/resolv.conf",
                metadata: ["host": "\(host)", "milliseconds": "\(time.nanoseconds / 1_000_000)"])
        }
        entry.isSlow = time >= Self.slowLookUp
        switch answer {
        case .success(let addresses): entry.known = addresses
        // Drop the cached addresses of a deleted name: they may belong to another machine by now.
        case .failure(let error): if !error.isTemporary { entry.known = nil }
        }
        entries[host] = entry
        promise.succeed(entry.known.map { .success($0) } ?? answer)
    }
}

/// Submits work to an event loop. After `close`, work is dropped.
private final class Mailbox: Sendable {
    private let loop: Mutex<(any EventLoop)?>

    init(_ loop: any EventLoop) { self.loop = Mutex(loop) }

    func post(_ work: @escaping @Sendable () -> Void) { loop.withLock { $0?.execute(work) } }

    func close() { loop.withLock { $0 = nil } }
}

/// A resolver that returns already resolved addresses, and lets NIO choose among them.
struct KnownAddresses: Resolver, Sendable {
    let addresses: [SocketAddress]
    let loop: any EventLoop

    func initiateAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        answer(.inet, port)
    }

    func initiateAAAAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        answer(.inet6, port)
    }

    func cancelQueries() {}

    private func answer(_ family: NIOBSDSocket.ProtocolFamily, _ port: Int) -> EventLoopFuture<
        [SocketAddress]
    > {
        var matching = addresses.filter { $0.protocol == family }
        for index in matching.indices { matching[index].port = port }
        return loop.makeSucceededFuture(matching)
    }
}
