package import AviaryClient

/// The requests that a command has in flight. No command awaits a reply inside a loop over nodes.
///
/// The window is limited by requests, by their operations, and by the bytes of requests and replies. Each request takes the largest
/// of its three shares.
struct RequestWindow<Item, Reply: Sendable> {
    typealias Outcome = Result<Reply, ClientError>
    private typealias Wait = @Sendable () async throws(ClientError) -> Reply

    /// Half of the client's queue.
    private static var maximumBytes: Int { 32 << 20 }
    /// Half of a server's default `globalOutstandingLimit`, which other clients need too.
    private static var maximumRequests: Int { 512 }
    private static var maximumOperations: Int { 16_384 }

    private let zk: ZooKeeper
    private let timeout: Duration?
    private var sent: [(item: Item, reply: Wait, share: Int)] = []
    /// The sum of the shares, in bytes.
    private var used = 0

    init(_ zk: ZooKeeper, timeout: Duration? = nil) {
        self.zk = zk
        self.timeout = timeout
    }

    var isEmpty: Bool { sent.isEmpty }
    var isFull: Bool { used >= Self.maximumBytes }

    /// - Parameter byteCount: the expected size of a large reply, or of a request with its ACLs.
    mutating func submit(_ request: Request<Reply>, for item: Item, byteCount: Int = 0) {
        submit(request, for: item, byteCount: byteCount) { $0 }
    }

    /// Submits a request of another kind, whose reply `convert` turns into this window's.
    mutating func submit<Other>(
        _ request: Request<Other>, for item: Item, byteCount: Int,
        convert: @escaping @Sendable (Other) -> Reply
    ) {
        var share = max(
            byteCount, request.operation.byteCount, Self.maximumBytes / Self.maximumRequests)
        if case .multi(let multi) = request.operation {
            share = max(share, Self.maximumBytes / Self.maximumOperations * multi.operations.count)
        }

        let pending = zk.submit(request, timeout: timeout)
        let wait: Wait = { () async throws(ClientError) in convert(try await pending.value) }
        sent.append((item, wait, share))
        used += share
    }

    /// Waits for the oldest requests, up to half of a full window. The other half keeps the link busy meanwhile.
    mutating func take() async -> Zip2Sequence<[Item], [Outcome]> {
        var (count, freed) = (0, 0)
        while count < sent.count, freed < Self.maximumBytes / 2 {
            freed += sent[count].share
            count += 1
        }

        let items = sent[..<count].map { $0.item }
        let replies = sent[..<count].map { $0.reply }
        sent.removeFirst(count)
        used -= freed
        return zip(items, await Self.outcomes(of: replies))
    }

    /// Replies arrive in order, so waiting for the last one first suspends the task only once. On an actor, each would suspend it.
    @concurrent
    private static func outcomes(of replies: [Wait]) async -> [Outcome] {
        var outcomes: [Outcome] = []
        outcomes.reserveCapacity(replies.count)
        for reply in replies.reversed() {
            do throws(ClientError) {
                outcomes.append(.success(try await reply()))
            } catch {
                outcomes.append(.failure(error))
            }
        }
        outcomes.reverse()
        return outcomes
    }
}

extension ZooKeeper {
    /// Sends a request for each item through a `RequestWindow`, and passes the outcomes to `receive` in the order of the items.
    ///
    /// If `receive` throws, no more requests are sent, but those in flight take effect.
    ///
    /// - Parameters:
    ///   - byteCount: the expected size of a large reply, or of a request with its ACLs.
    ///   - request: returns nil to skip the item.
    package func forEach<Items: Sequence, Reply: Sendable, Failure: Error>(
        _ items: Items, timeout: Duration? = nil, byteCount: (Items.Element) -> Int = { _ in 0 },
        request: (Items.Element) -> Request<Reply>?,
        receive: (Items.Element, Result<Reply, ClientError>) throws(Failure) -> Void
    ) async throws(Failure) {
        var window = RequestWindow<Items.Element, Reply>(self, timeout: timeout)
        var rest = items.makeIterator()
        repeat {
            for (item, outcome) in await window.take() { try receive(item, outcome) }
            while !window.isFull, let item = rest.next() {
                guard let request = request(item) else { continue }
                window.submit(request, for: item, byteCount: byteCount(item))
            }
        } while !window.isEmpty
    }

    /// Like `forEach`, but skips the nodes that do not exist, and throws any other failure.
    package func forEachExisting<Items: Sequence, Reply: Sendable>(
        _ items: Items, byteCount: (Items.Element) -> Int = { _ in 0 },
        request: (Items.Element) -> Request<Reply>?, receive: (Items.Element, Reply) -> Void
    ) async throws(ClientError) {
        try await forEach(items, byteCount: byteCount, request: request) {
            item, outcome throws(ClientError) in
            switch outcome {
            case .success(let reply): receive(item, reply)
            case .failure(let error): if error.refusal != .noNode { throw error }
            }
        }
    }

    /// The outcome of a request for each item, in the order of the items.
    package func outcomes<Item, Reply: Sendable>(
        for items: [Item], request: (Item) -> Request<Reply>
    ) async -> [Result<Reply, ClientError>] {
        var outcomes: [Result<Reply, ClientError>] = []
        await forEach(items, request: { request($0) }, receive: { outcomes.append($1) })
        return outcomes
    }
}
