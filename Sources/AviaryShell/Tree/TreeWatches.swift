import AviaryBulkTools
import AviaryClient

/// Watches each visible node, and tracks which nodes must be read again.
@ShellActor
final class TreeWatches {
    private let jobs: BackgroundJobs
    private var watches: [Path: Watch] = [:]
    private var due: Set<Path> = []
    private let wake: AsyncStream<Void>.Continuation
    /// Yields when there are nodes to read.
    let wakes: AsyncStream<Void>

    init(_ jobs: BackgroundJobs) {
        self.jobs = jobs
        (wakes, wake) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
    }

    func mark(_ paths: some Sequence<Path>) {
        due.formUnion(paths)
        wake.yield()
    }

    func takeDue() -> [Path] {
        defer { due = [] }
        return due.sorted()
    }

    func add(_ paths: [Path], _ zk: ZooKeeper) async throws(ClientError) {
        let new = paths.filter { watches[$0] == nil }
        for (path, outcome) in zip(
            new, await zk.outcomes(for: new, request: { Request.addWatch($0) }))
        {
            let watch = try outcome.get()
            watches[path] = watch
            jobs.start { [weak self] in
                do throws(ClientError) {
                    for try await _ in watch { self?.mark([path]) }
                } catch {
                    // The session has ended. Mark the node, so that the next read fails and reports
                    // it.
                    self?.mark([path])
                }
            }
        }
    }

    /// Cancels the watches of nodes that are no longer visible.
    func keep(_ isShown: (Path) -> Bool) {
        for (path, watch) in watches where !isShown(path) {
            watch.cancel()
            watches[path] = nil
        }
    }
}
