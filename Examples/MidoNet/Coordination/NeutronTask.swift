import AviaryRecipes
import MidoNetStorage

/// A change that waits for the importer. MidoNet has these in Neutron's SQL database, which is simulated.
struct NeutronTask: StoredObject, Hashable {
    static let maximumQueued = 1000

    /// Tasks are imported in this order.
    var id: Int
    var change: NeutronChange
}

/// Numbers the tasks.
private struct NeutronTaskCounter: StoredObject {
    var id = "neutron"
    var lastTask = 0
}

extension ObjectStore {
    /// - Returns: the number of the new task.
    @discardableResult
    func enqueue(_ change: NeutronChange) async throws -> Int {
        try await transaction { transaction in
            var counter = try await transaction.getOrCreate(NeutronTaskCounter())
            counter.lastTask += 1
            let oldest = counter.lastTask - NeutronTask.maximumQueued
            if try await transaction.find(NeutronTask.self, oldest) != nil {
                throw TopologyError(
                    "the queue is at its limit of \(NeutronTask.maximumQueued) tasks; check that a cluster node runs"
                )
            }
            try await transaction.update(counter)
            try await transaction.create(NeutronTask(id: counter.lastTask, change: change))
            return counter.lastTask
        }
    }
}

extension ObjectTransaction {
    /// The object, or nil if it does not exist.
    func find<Object: StoredObject>(_ type: Object.Type, _ id: Object.ID) async throws -> Object? {
        do {
            return try await get(type, id)
        } catch ObjectStoreError.missing {
            return nil
        }
    }

    func getOrCreate<Object: StoredObject>(_ initial: Object) async throws -> Object {
        if let object = try await find(Object.self, initial.id) { return object }
        try await create(initial)
        return initial
    }
}
