package import AviaryClient

/// Writes that are certain to fail, and so change nothing.
///
/// ZooKeeper has no request that asks whether a write would be permitted, and a copy of the servers' rules would go out of date.
/// But a server checks versions last, and a multi's operations in order, so the error shows how far a write got.
package enum Trial {
    /// For a request that no multi can contain. No node or member list has this version in practice.
    package static let wrongVersion = Int32.min / 2

    /// The writes, followed by two checks that cannot both succeed.
    package static func request(_ writes: Multi) -> Request<MultiResults> {
        var multi = writes
        multi.check(.root, version: 0)
        multi.check(.root, version: 1)
        return .multi(multi)
    }

    /// Whether the error is only that of the checks, so that the writes themselves would succeed.
    package static func hasPassed(_ writes: Multi, failingWith error: ClientError) -> Bool {
        error.failedOperation.map { $0 >= writes.count } ?? false
    }

    /// - Throws: the error that the writes would get.
    package static func run(on zk: ZooKeeper, _ add: (inout Multi) -> Void)
        async throws(ClientError)
    {
        var writes = Multi()
        add(&writes)
        do {
            _ = try await zk.submit(request(writes)).value
        } catch {
            guard hasPassed(writes, failingWith: error) else { throw error }
        }
    }
}
