import AviaryConfiguration
import AviaryCore
import AviarySystem
import AviaryWire
import Logging
import Synchronization

extension ServerDriver {
    /// Passes the current memory limit to the core, and returns it.
    @discardableResult
    func refreshMemoryLimit() -> Int {
        let bytes = state.withLock { $0.core.settings }.effectiveMemoryLimit
        memoryGauge.withLock { $0.limitBytes = bytes }
        measureMemory()
        return bytes
    }

    /// Measures the memory again once enough has been written to change it. Called by the log thread.
    func noteLogged(byteCount: Int) {
        let isDue = memoryGauge.withLock { gauge in
            gauge.loggedBytes += byteCount
            return gauge.loggedBytes > MemoryThresholds(limit: gauge.limitBytes).step
        }
        if isDue { measureMemory() }
    }

    /// Frees what bursts have left. Near the limit, free pages go back to the system whatever that costs.
    func tidyMemory() {
        enter { core, _, _ in core.releaseIdleQueues() }
        let thresholds = MemoryThresholds(limit: memoryGauge.withLock { $0.limitBytes })
        if thresholds.callForTrim(of: memoryUse) {
            trimmer.trim()
        } else {
            disk.tidyMemory()
        }
    }

    var memoryUse: MemoryUse {
        let used = usedBytes(of: memoryGauge.withLock { $0.limitBytes })
        let sockets = sockets.withLock { $0.use }
        return state.withLock {
            $0.core.memoryUse(processBytes: used, sockets: sockets, oldTrees: oldTrees.all)
        }
    }

    private func usedBytes(of limit: Int) -> Int? {
        ownsProcess ? Memory.usedBytes(of: limit) : nil
    }

    /// Passes a measurement to the core, and carries out its remedies.
    func measureMemory() {
        let limit = memoryGauge.withLock { gauge in
            gauge.loggedBytes = 0
            return gauge.limitBytes
        }
        let time = Clock.now.monotonicMilliseconds
        let sockets = sockets.withLock { $0.measure(limitBytes: limit, at: time) }
        // The core compares the measurement with its counts, so both are taken under its lock.
        let (remedies, room) = enter { core, effects, now in
            let remedies = core.limitMemory(
                to: limit, usedBytes: usedBytes(of: limit), sockets: sockets,
                oldTrees: oldTrees.all, at: now, into: &effects
            ) {
                // Under the lock, so that no other thread's measurement comes first. A trim blocks allocation anyway.
                trimmer.trimNow()
                return usedBytes(of: limit)
            }
            return (remedies, core.receiveRoom)
        }
        self.sockets.withLock { $0.receiveBudget.room = room }

        if remedies.trims { trimmer.trim() }
        disk.hurriesSnapshots.store(remedies.hurriesSnapshots, ordering: .relaxed)
        for reader in remedies.endedReaders where oldTrees.end(reader) > 0 {
            let ended =
                reader == .snapshot ? "the snapshot" : "the feed listings and backups in progress"
            logger.warning(
                "memory is short; ended \(ended), to free an old version of the tree. Raise the limit if this recurs"
            )
        }
    }

    /// Warns of a tree that this server would not have let grow so far. Call at the start, and
    /// after a snapshot has replaced the tree.
    func reportOversizedTree() {
        let (bytes, limit) = state.withLock {
            ($0.core.tree.memoryBytes, $0.core.memoryBudget.treeBytes)
        }
        guard let limit, bytes > limit else { return }
        logger.warning(
            """
            the tree is larger than its share of the memory limit, so writes that add to it will be refused, \
            except for locks; raise the limit, delete nodes, or set refuseGrowthWhenFull=false
            """, metadata: ["treeBytes": "\(bytes)", "treeLimitBytes": "\(limit)"])
    }

    /// - Parameter wanted: the number of bytes that the refused write would have added.
    func logFullTree(bytes: Int, wanted: Int, _ limit: TreeLimit) {
        let isOwn = state.withLock { $0.core.settings.server } == limit.server
        let owner = isOwn ? "this server" : "server \(limit.server)"
        logger.error(
            """
            the tree has used up its share of the memory limit of \(owner), so writes that add to it \
            are refused; delete nodes, or raise that limit. If the tree is much smaller than that \
            share, the heap is fragmented: restart that server
            """,
            metadata: [
                "treeBytes": "\(bytes)", "writeBytes": "\(wanted)",
                "treeLimitBytes": "\(limit.bytes)",
            ])
    }
}

extension ServerDriver.State {
    /// - Returns: whether the memory has grown enough to be measured again.
    @inline(__always)
    mutating func noteMemoryGrowth() -> Bool { core.isMeasurementDue(above: &unloggedMemoryFloor) }
}
