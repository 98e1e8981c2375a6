import AviaryClient
import AviaryWire
import Zab

/// The members that `aviary ensemble` has removed. This record distinguishes a repeated removal
/// from a mistyped id. An id is recorded before the removal, so its entry is ignored while the
/// server is still a member.
struct RemovedMembers: Sendable {
    private static let path: Path = "/zookeeper/config/removed"
    private static let maximumCount = 256

    /// Oldest first.
    var ids: [ServerID] = []

    static func read(_ zk: ZooKeeper) async throws(ClientError) -> RemovedMembers {
        do {
            let words = try await zk.getData(path).text.split(separator: " ")
            return RemovedMembers(ids: words.compactMap { Int64($0).map { ServerID($0) } })
        } catch {
            guard error.refusal == .noNode || error.refusal == .noAuth else { throw error }
            return RemovedMembers()
        }
    }

    /// Records nothing if the servers refuse: the record must never block a removal.
    static func add(_ leaving: [ServerID], _ zk: ZooKeeper) async throws(ClientError) {
        let all = try await read(zk).ids.filter { !leaving.contains($0) } + leaving
        let text = all.suffix(maximumCount).map(\.description).joined(separator: " ")
        do {
            _ = try await zk.putBelowMembers(path, Array(text.utf8))
        } catch {
            guard error.refusal != nil else { throw error }
        }
    }
}
