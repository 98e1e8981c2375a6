/// Starts the child tasks of ``withSupervisedTasks(_:)``.
public struct SupervisedTasks: Sendable {
    public typealias Work = @Sendable () async throws -> Void

    fileprivate let feed: AsyncStream<Work>.Continuation

    public func addTask(_ work: @escaping Work) { feed.yield(work) }
}

/// Like `withThrowingDiscardingTaskGroup`, but a child's error cancels `body` too. In a plain group, a
/// body that loops would go on, and all its later children would start cancelled.
public func withSupervisedTasks(
    @_inheritActorContext _ body: @escaping @Sendable (SupervisedTasks) async throws -> Void
) async throws {
    let (children, feed) = AsyncStream.makeStream(of: SupervisedTasks.Work.self)
    try await withThrowingDiscardingTaskGroup { group in
        group.addTask {
            defer { feed.finish() }
            try await body(SupervisedTasks(feed: feed))
        }
        for await child in children { group.addTask { try await child() } }
    }
}
