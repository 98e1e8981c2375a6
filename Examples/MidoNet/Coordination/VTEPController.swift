import AviaryClient
import AviaryRecipes
import MidoNetStorage
import Shared

/// Looks after the VTEPs that no other node of the cluster looks after.
struct VTEPController {
    let zk: ZooKeeper
    let node: String
    let root: Path

    /// Runs until the task is cancelled or the session over.
    ///
    /// - Parameter control: keeps a switch up to date until the task is cancelled, which it is before
    ///   another node begins.
    func run(_ control: @escaping @Sendable (VTEP, Grant) async throws -> Void) async throws {
        let vteps = ObjectStore.topology(zk, root: root).updates(ofAll: VTEP.self)
        try await forEach(in: vteps) { vtep in
            let claim = ExclusiveClaim(
                zk,
                at: root.state(.vxgwManager, of: VTEP.typeName, vtep.id, by: ClusterView.namespace))
            try await zk.withRetries(.includingLostLocks) {
                try await claim.run(node) { grant in try await control(vtep, grant) }
            }
        }
    }
}
