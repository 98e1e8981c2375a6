public import AviaryClient

/// A counter that many processes can update atomically.
///
/// Layout: the node's data, in one of the forms of ``Encoding``. Writes: one for each change, more
/// under contention. Notifications: one for each value that a reader of ``updates`` consumes.
public struct SharedCounter: Sendable {
    /// The encoding of the number in the node. All processes must use the same encoding, because a
    /// mismatch can go undetected: four digits of text also parse as an ``int32``.
    public enum Encoding: Sendable {
        /// Eight bytes, as in Curator's `DistributedAtomicLong`.
        case int64
        /// Four bytes, as in Curator's `SharedCount` and `DistributedAtomicInteger`, and kazoo's
        /// `Counter(support_curator=True)`: the form that Swift, Java and Python share.
        case int32
        /// Decimal text, as in kazoo's `Counter`.
        case text
    }

    public let path: Path
    let zk: ZooKeeper
    private let encoding: Encoding
    private let seed: Int64

    /// - `seed`: the value of a counter that has not been used yet.
    public init(_ zk: ZooKeeper, at path: Path, encoding: Encoding = .int64, seed: Int64 = 0) {
        self.zk = zk
        self.path = path
        self.encoding = encoding
        self.seed = seed
    }

    /// - Throws: ``RecipeError/unreadable(_:_:)``, or the client's error.
    public func value() async throws -> Int64 {
        try await data().map { try read($0.data) } ?? seed
    }

    /// Adds a number, which may be negative.
    ///
    /// - Returns: the counter's value immediately after this addition.
    /// - Throws: ``RecipeError/outcomeUnknown(_:)`` if the reply was lost and the value
    ///   does not show whether the number was added.
    ///   ``RecipeError/numbersExhausted(_:)`` if the sum does not fit the encoding.
    @discardableResult
    public func add(_ amount: Int64) async throws -> Int64 {
        try await change { value in
            let (sum, overflow) = value.addingReportingOverflow(amount)
            return overflow ? nil : sum
        }
    }

    /// Sets the counter to `value` if it equals `expected`.
    ///
    /// - Returns: whether it was replaced.
    public func replace(_ expected: Int64, with value: Int64) async throws -> Bool {
        do {
            _ = try await change { found in
                guard found == expected else { throw Differs() }
                return value
            }
            return true
        } catch is Differs {
            return false
        }
    }

    private struct Differs: Error {}

    /// The current value, then the newest one after each change.
    public var updates: Updates<Int64> {
        Updates { [self] in
            var copy = NodeCopy(zk, path)
            return {
                guard try await copy.next() else { return nil }
                return try copy.node.map { try read($0.data) } ?? seed
            }
        }
    }

    private func change(_ compute: (Int64) throws -> Int64?) async throws -> Int64 {
        try await zk.exclusively(on: path) {
            var retry = Retry(zk)
            while true {
                let node = try await data()
                let old = try node.map { try read($0.data) } ?? seed
                guard let value = try compute(old), let data = write(value) else {
                    throw RecipeError.numbersExhausted(path)
                }
                if try await zk.compareAndSet(path, data, replacing: node?.stat, &retry) {
                    return value
                }
            }
        }
    }

    private func data() async throws(ClientError) -> NodeData? {
        try await zk.readIfExists(.getData(path), scope: .request)
    }

    /// Empty data counts as zero: kazoo creates an empty node when it reads a new counter.
    private func read(_ data: [UInt8]) throws(RecipeError) -> Int64 {
        if data.isEmpty { return 0 }
        switch encoding {
        case .int64 where data.count == 8:
            return Int64(bitPattern: data.reduce(0) { $0 << 8 | UInt64($1) })
        case .int32 where data.count == 4:
            return Int64(Int32(bitPattern: data.reduce(0) { $0 << 8 | UInt32($1) }))
        case .text:
            if let value = Int64(String(decoding: data, as: UTF8.self)) { return value }
        case .int64, .int32: break
        }
        throw .unreadable(path, "\(data.count) bytes are not a counter in the encoding \(encoding)")
    }

    private func write(_ value: Int64) -> [UInt8]? {
        func bytes(_ count: Int) -> [UInt8] {
            (1...count).map { UInt8(truncatingIfNeeded: value >> (8 * Int64(count - $0))) }
        }
        return switch encoding {
        case .int64: bytes(8)
        case .int32: Int32(exactly: value) == nil ? nil : bytes(4)
        case .text: Array("\(value)".utf8)
        }
    }
}
