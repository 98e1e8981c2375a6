import AviaryClient
import AviaryRecipes
import MidoNetStorage
import Synchronization

/// What was changed in Neutron's database, in its order. The database itself is simulated.
final class NeutronTasks: Sendable {
    enum Change: Sendable {
        case create(any NeutronObject)
        case delete(@Sendable (ObjectTransaction) async throws -> Void)

        static func delete<Object: NeutronObject>(_ type: Object.Type, _ id: Object.ID) -> Change {
            .delete { try await Object.remove(id, in: $0) }
        }
    }

    private let changes = Mutex<[Change]>([])
    /// Those that are done and forgotten.
    private let first: Int

    init(after first: Int = 0) {
        self.first = first
    }

    func add(_ change: Change) {
        changes.withLock { $0.append(change) }
    }

    /// The first after so many; nil if there is none, or it is forgotten.
    func next(after number: Int) -> Change? {
        changes.withLock { number < first ? nil : $0.dropFirst(number - first).first }
    }
}

/// Brings Neutron's changes into the topology, each once, whoever does it.
struct Importer {
    /// How far it has come. Changed together with what the task changes, so that a successor goes on
    /// with the next task.
    struct Progress: StoredObject, Hashable {
        var id = "neutron"
        var tasksDone = 0
    }

    let zk: ZooKeeper
    let root: Path
    let node: String
    let tasks: NeutronTasks
    /// Receives the error of a task that the topology rejects. If it returns, the task is skipped.
    var rejected: @Sendable (ObjectStoreError) throws -> Void = { throw $0 }

    /// Works whenever it has the lead among all importers, until the task is cancelled or the session over.
    func run() async throws {
        try await zk.withRetries(.includingLostLocks) {
            try await LeaderLatch(zk, at: root / "leader-latch", id: node).run { _ in
                try await work()
            }
        }
    }

    private func work() async throws {
        let store = ObjectStore.topology(zk, root: root)
        if try await store.get(Progress.self, "neutron") == nil {
            try await store.transaction { try await $0.create(Progress()) }
        }
        var done = 0
        while true {
            done = try await apply(tasks.next(after: done), after: done, to: store)
            // Neutron's database is asked, it does not tell.
            if tasks.next(after: done) == nil { try await Task.sleep(for: .milliseconds(50)) }
        }
    }

    /// - Returns: how many tasks are done, which may be more than this one knew of.
    private func apply(
        _ change: NeutronTasks.Change?, after done: Int, to store: ObjectStore
    ) async throws -> Int {
        do {
            return try await store.transaction { transaction in
                var progress = try await transaction.get(Progress.self, "neutron")
                guard let change, progress.tasksDone == done else { return progress.tasksDone }
                progress.tasksDone += 1
                try await transaction.update(progress)
                switch change {
                case .create(let object): try await object.store(in: transaction)
                case .delete(let remove): try await remove(transaction)
                }
                return progress.tasksDone
            }
        } catch RecipeError.outcomeUnknown, ObjectStoreError.conflict {
            return done
        } catch let error as ObjectStoreError
            where error != .missing(type: Progress.typeName, id: "neutron")
        {
            try rejected(error)
            return try await apply(.delete { _ in }, after: done, to: store)
        }
    }
}
