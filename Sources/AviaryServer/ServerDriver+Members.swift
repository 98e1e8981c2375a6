import AviaryCore
import AviaryWire
import Logging
import NIOCore
import Zab

/// The parts that only ensemble members use: disk completions for the quorum peer, and the peer
/// links on the main loop.
extension ServerDriver {
    /// Reports a completed disk operation to the quorum peer, in request order.
    func done(_ event: QuorumPeer.Event) {
        reportDiskCompletion {
            self.enter { core, effects, now in core.step(.quorum(event), at: now, into: &effects) }
        }
    }

    func snapshotInstalled() {
        reportDiskCompletion {
            self.enter { core, effects, now in core.snapshotInstalled(at: now, into: &effects) }
            self.refreshMemoryLimit()
            self.reportOversizedTree()
        }
    }

    func reloaded(_ tree: TreeBox, for event: QuorumPeer.Event) {
        reportDiskCompletion {
            self.enter { core, effects, now in
                if let tree = tree.take() {
                    core.reloaded(tree, for: event, at: now, into: &effects)
                }
            }
        }
    }

    // MARK: Other servers

    /// Call on the main loop, before the first event.
    func use(_ links: PeerLinks) { self.links.value = links }

    /// Passes events from the links to the core under one lock acquisition.
    func receive(_ events: [PeerLinks.Event]) {
        enter { core, effects, now in
            for event in events {
                switch event {
                case .quorum(let event): core.step(.quorum(event), at: now, into: &effects)
                case .tree(let box, let zxid, let link):
                    guard let tree = box.take() else { continue }
                    core.receive(tree: tree, of: zxid, over: link, at: now, into: &effects)
                }
            }
        }
    }

    /// Logs which voters a server without a leader is waiting for. Call every second.
    func reportMissingVoters() {
        mainLoop.execute {
            let (ensemble, waiting, now, waited) = self.enter { core, _, now in
                let time = now.monotonicMilliseconds
                return (
                    core.role == .looking ? core.ensemble : nil, core.waiting, time,
                    time - core.roleSince
                )
            }
            if let waiting, waiting != .conflict {
                guard waited >= Self.waitingMilliseconds, self.admitsNotice(of: waiting) else {
                    return
                }
                return self.logger.warning(
                    "no leader",
                    metadata: ["reason": "\(waiting.explanation(at: Instant(milliseconds: now)))"])
            }
            guard let ensemble, waited >= Self.gracePeriodMilliseconds,
                let missing = self.links.value?.missing(of: ensemble.voters)
            else { return }
            let voters = ensemble.voters
            let isQuorum = ensemble.verifier.isQuorum(voters.filter { !missing.contains($0) })
            if isQuorum || !self.admitsNoticeOfVoters() { return }
            let need =
                ensemble.groups.isEmpty
                ? "a quorum needs \(voters.count / 2 + 1)" : "too few groups for a quorum"
            self.logger.warning(
                "no leader: \(voters.count - missing.count) of \(voters.count) members, \(need)",
                metadata: ["missing": "\(missing.map(\.description).joined(separator: ","))"])
        }
    }

    private static let gracePeriodMilliseconds: Int64 = 5000
    /// How long to wait before logging why there is no leader. A member that joins a running
    /// ensemble finds its leader within this time.
    private static let waitingMilliseconds: Int64 = 900

    func logIncompleteDrain(_ count: Int) {
        logger.warning(
            "stopping with requests in flight, which may or may not be applied",
            metadata: ["connections": "\(count)"])
    }

    func announce(_ role: QuorumPeer.Role) {
        switch role {
        case .looking: logger.notice("in leader election; not serving clients")
        case .leading: logger.notice("elected leader")
        case .following(let leader): logger.notice("following server \(leader)")
        case .observing(let leader): logger.notice("observing server \(leader)")
        }
    }
}
