import AviaryClient
import Synchronization

/// Generates ensemble-wide unique numbers, usually without a request: each process reserves a block
/// from a ``SharedCounter``.
///
/// The rest of a block is lost when its process ends.
public final class IDBlocks: Sendable {
    private let counter: SharedCounter
    private let size: Int64
    private let block = Mutex<Range<Int64>>(0..<0)

    /// - `size`: how many numbers a block holds.
    public init(_ counter: SharedCounter, size: Int64 = 1000) {
        precondition(size > 0, "a block has at least one id")
        self.counter = counter
        self.size = size
    }

    /// The next number.
    ///
    /// - Throws: the errors of ``SharedCounter/add(_:)``. If the outcome of a reservation is
    ///   unknown, the method reserves another block instead of throwing.
    public func next() async throws -> Int64 {
        if let number = take() { return number }
        // One task fetches a block for all waiters. Lock a child path, because the counter locks
        // its own path.
        return try await counter.zk.exclusively(on: counter.path / "block") {
            while true {
                if let number = take() { return number }
                do {
                    let end = try await counter.add(size)
                    block.withLock { $0 = end - size..<end }
                } catch RecipeError.outcomeUnknown(let cause) {
                    if cause.code == .cancelled { throw cause }
                }
            }
        }
    }

    private func take() -> Int64? { block.withLock { $0.popFirst() } }
}
