import AviaryClient
import AviaryRecipes

/// Reports what a client notices of a failover; see Tests/Live/harness/witnesses.py.
struct Witness {
    let zk: ZooKeeper
    let path: Path
    let say: @Sendable (String) -> Void

    func run() async throws {
        try await withThrowingDiscardingTaskGroup { group in
            group.addTask {
                for await state in zk.states where state == .suspended { say("disconnected") }
            }
            group.addTask { try await repeatedly(holdLock) }
            group.addTask { try await repeatedly(followBeacon) }
            group.addTask { try await repeatedly(write) }
        }
    }

    private func repeatedly(_ body: () async throws -> Void) async throws {
        while true {
            do { try await body() } catch { say("failed \(error)") }
            try await Task.sleep(for: .milliseconds(100))
        }
    }

    private func holdLock() async throws {
        try await Lock(zk, at: path / "lock").withLock { _ in
            try await Task.sleep(for: .seconds(86_400))
        }
    }

    private func followBeacon() async throws {
        while true {
            let beacon = try await zk.existsAndWatch("/beacon")
            say("beacon \(beacon.value?.version ?? -1)")
            for try await _ in beacon.watch { break }
        }
    }

    private func write() async throws {
        while true {
            let children = try await zk.getChildrenAndWatch(path / "log")
            let node = try await zk.create(path / "log" / "n", mode: .persistentSequential)
            for try await _ in children.watch { break }
            say("created \("\(node.path)".suffix(10))")
            try await zk.delete(node.path)
            try await Task.sleep(for: .milliseconds(30))
        }
    }
}
