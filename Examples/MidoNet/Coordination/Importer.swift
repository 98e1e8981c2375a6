import AviaryClient
import AviaryRecipes
import MidoNetStorage

/// Applies Neutron's tasks to the topology, in order. Each is applied once, because the same transaction
/// deletes it.
struct Importer {
    struct Progress: StoredObject, Hashable {
        var id = "neutron"
        /// Includes rejected tasks.
        var tasksDone = 0
        /// The last tasks that were skipped, each with the reason.
        var skipped: [String]?
    }

    private static let maximumSkipsKept = 10

    let zk: ZooKeeper
    let root: Path
    let node: String
    var report: @Sendable (String) -> Void = { _ in }

    var latch: LeaderLatch { LeaderLatch(zk, at: root / "leader-latch", id: node) }

    /// Works whenever it has the lead among all importers, until the task is cancelled or the session over.
    func run() async throws {
        try await zk.withRetries(.includingLostLocks) {
            try await latch.run { _ in
                report("\(node) starts the importer")
                defer { report("\(node) stops the importer") }
                let store = ObjectStore.topology(zk, root: root)
                for try await tasks in store.updates(ofAll: NeutronTask.self) {
                    for task in tasks.sorted(by: { $0.id < $1.id }) {
                        try await zk.withRetries { try await process(task, store) }
                    }
                }
            }
        }
    }

    private func process(_ task: NeutronTask, _ store: ObjectStore) async throws {
        let reason: String
        do {
            if try await finish(task, in: store, skipping: nil) {
                report("\(node) imports task \(task.id): \(task.change)")
            }
            return
        } catch ObjectStoreError.conflict {
            return try await process(task, store)
        } catch let error as ObjectStoreError {
            reason = error.explanation
        } catch let error as TopologyError {
            reason = error.description
        } catch RecipeError.unreadable(let path, _) {
            reason = "\(path) is damaged"
        } catch let error as ClientError
            where error.code == .invalidArgument
            || [.badArguments, .noAuth].contains(error.refusal)
        {
            reason = "\(error)"
        }
        if try await finish(task, in: store, skipping: reason) {
            report("\(node) skips task \(task.id), \(task.change): \(reason)")
        }
    }

    /// - Parameter reason: why the task is not applied; nil to apply it.
    /// - Returns: false if the task was finished before.
    private func finish(
        _ task: NeutronTask, in store: ObjectStore, skipping reason: String?
    ) async throws -> Bool {
        try await store.transaction { transaction in
            guard try await transaction.find(NeutronTask.self, task.id) != nil else { return false }
            try await transaction.delete(NeutronTask.self, task.id)
            var progress = try await transaction.getOrCreate(Progress())
            progress.tasksDone += 1
            if let reason {
                let all = (progress.skipped ?? []) + ["task \(task.id), \(task.change): \(reason)"]
                progress.skipped = all.suffix(Self.maximumSkipsKept)
            } else {
                try await task.change.apply(in: transaction)
            }
            try await transaction.update(progress)
            return true
        }
    }
}
