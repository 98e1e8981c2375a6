import AviaryClient
import AviaryCommandLine

/// A transaction that is planned from the current tree, so that repeating it is safe.
struct TreeChange {
    let zk: ZooKeeper
    /// What the writes do, as in "deleting the quota of /app".
    let task: String
    let plan: (inout Multi) async throws -> Void

    /// The errors that mean that another client has changed these nodes since they were read.
    static let conflicts: [ZooKeeperError] = [.nodeExists, .noNode, .badVersion]

    /// Lets the leader check the caller's rights, and changes nothing.
    func rehearse() async throws {
        try await repeating {
            let writes = try await planned()
            if !writes.isEmpty { try await Trial.run(on: zk) { $0 = writes } }
        }
    }

    /// - Returns: whether there was anything to write.
    func commit() async throws -> Bool {
        var isChanged = false
        try await repeating {
            let writes = try await planned()
            if writes.isEmpty { return }
            isChanged = true
            _ = try await zk.multi(writes)
        }
        return isChanged
    }

    private func planned() async throws -> Multi {
        try await zk.sync()
        var writes = Multi()
        try await plan(&writes)
        return writes
    }

    private func repeating(_ body: () async throws -> Void) async throws {
        var retry = Retry(zk)
        while true {
            do {
                return try await body()
            } catch let error as ClientError {
                if error.refusal == .noAuth { throw try await zk.lackOfSuperuser(for: task) }
                try await retry.wait(after: error, conflicts: Self.conflicts)
            }
        }
    }
}
