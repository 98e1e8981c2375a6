import AviaryConfiguration
import AviaryCore
import AviaryServer
import AviaryStorage
import AviarySystem
import AviaryWire
import NIOCore
import NIOHTTP1
import NIOPosix
import Zab

/// Replaces a standalone server's tree with a snapshot.
///
/// Source: ZooKeeperServer.restoreFromSnapshot, ZooKeeper 3.9.5. Deviations: in Apache the old tree
/// returns after a restart, sessions survive, and the members of an ensemble can be given different
/// trees.
extension SnapshotCommands {
    var refusalToRestore: (HTTPResponseStatus, String)? {
        if monitor.settings.ensemble != nil {
            return (
                .conflict,
                "cannot restore a single member: stop all members, and use aviary restore for each; see "
                    + "docs/backup.md"
            )
        }
        return nil
    }

    func restore(_ request: AdminRequest) -> AdminResponse {
        if let (status, error) = refusalToRestore {
            return Self.answer("restore", status, error)
        }
        guard let upload = request.upload else {
            monitor.count { $0.restorationsRefused += 1 }
            return Self.answer(
                "restore", .tooManyRequests,
                "another snapshot is being uploaded, or dataDir cannot be written")
        }
        let principal = request.principal
        let start = Clock.now.monotonicMilliseconds
        return .later { loop in
            NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
                self.begin(with: upload, for: principal)
            }.flatMap { begun in
                switch begun {
                case .success(let zxid): self.awaitRestored(zxid, since: start, on: loop)
                case .failure(let error): self.answer(error, on: loop)
                }
            }
        }
    }

    /// Loads the snapshot, and starts replacing the server's tree with it.
    ///
    /// - Returns: the zxid that the restored tree starts at.
    private func begin(
        with upload: Upload, for principal: AdminPrincipal
    ) -> Result<Zxid, StorageError> {
        do throws(StorageError) {
            let files = try upload.files()
            var recovery = Recovery.Settings(hashSeed: .random(in: 1...UInt64.max))
            recovery.extendedTypes = configuration.configuration.core.extendedTypes
            var settings = Restoration.Settings(recovery: recovery)
            settings.dropsEphemerals = true
            var restoration = Restoration(settings)
            var tree = try restoration.prepare(snapshots: files, logs: files)
            let known = max(
                Int64(tree.snapshot.newestVisibleZxid.epoch),
                monitor.read { $0.latestEpoch })
            let epoch = try RestoredEpoch.choose(
                named: nil, after: known, atMilliseconds: Clock.wallMilliseconds)
            tree.beginEpoch(epoch)
            let zxid = tree.lastProcessedZxid
            let isBegun = monitor.restore(TreeBox(tree))
            monitor.audit(.restore, by: principal.caller, isSuccess: isBegun)
            if !isBegun { throw StorageError(.inUse, "a restore is already in progress") }
            return .success(zxid)
        } catch {
            return .failure(error)
        }
    }

    private func answer(
        _ error: StorageError, on loop: any EventLoop
    ) -> EventLoopFuture<AdminResponse> {
        monitor.count { $0.restorationErrors += 1 }
        return loop.makeSucceededFuture(
            Self.answer("restore", .badRequest, "\(error.message)"))
    }

    private func awaitRestored(
        _ zxid: Zxid, since start: Int64, on loop: any EventLoop
    ) -> EventLoopFuture<AdminResponse> {
        awaitDisk(on: loop) {
            let isServing = self.monitor.read { core in
                core.servesClients && core.tree.lastProcessedZxid >= zxid
            }
            guard isServing else { return nil }
            let time = Clock.now.monotonicMilliseconds - start
            self.monitor.count { $0.restorations.add(time) }
            return .command("restore", [("last_zxid", .integer(zxid.rawValue))], error: nil)
        } late: {
            Self.answer(
                "restore", .accepted,
                "the restored tree is still being written to disk; clients are served after that")
        }
    }
}
