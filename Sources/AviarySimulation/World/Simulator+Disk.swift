import AviaryCore
import AviaryStorage
import AviaryWire
import DequeModule
import NIOCore
import Zab

/// The log thread and the snapshot thread of a server.
extension Simulator {
    func wakeDisk(_ server: LiveServer) {
        acknowledgeEarly(server)
        if server.isDiskBusy { return }
        server.isDiskBusy = true
        schedule(.disk(server.member, life: server.life), in: diskDelay(of: server))
    }

    /// Like the real driver's probe of its directories.
    func probeDisks(of member: SimulatedMember) {
        guard let server = member.server, !member.isStopped(at: now), server.core.wantsDiskProbes
        else { return }
        let failsUntil = max(
            member.directoryFullUntil, member.diskFullUntil, member.diskStalledUntil,
            member.diskFaultsUntil)
        let time = now < member.diskSlowUntil ? member.diskSlowness : Int64(knobs.diskDelay)
        let event = QuorumPeer.Event.succession(
            .disksProbed(syncMilliseconds: now < failsUntil ? nil : time / 1000))
        step(server) { core, now, effects in core.step(.quorum(event), at: now, into: &effects) }
    }

    private func diskDelay(of server: LiveServer) -> Int64 {
        let stall = members[server.member].diskStalledUntil - now
        let usual = oneIn(30) ? upTo(10 * Int64(knobs.diskDelay)) : upTo(Int64(knobs.diskDelay))
        let slowness = min(
            members[server.member].diskSlowness, members[server.member].diskSlowUntil - now)
        return max(stall, slowness, usual)
    }

    /// Writes the queued operations with one sync, and reschedules itself if more are left.
    func workDisk(_ server: LiveServer) {
        let member = members[server.member]
        let hasFaults = knobs.diskFaults && now < member.diskFaultsUntil
        let rate = now < member.diskFullUntil ? 1 : hasFaults ? 6 : nil
        for disk in member.disks { disk.operationsPerFault = rate }
        let limit = knobs.takesSingleSteps ? 1 : knobs.realTimeouts ? .max : 1 + random.below(12)
        let isDone = writeOrders(server, limit: limit)
        for disk in member.disks { disk.operationsPerFault = nil }
        // A real driver must stop the process here, so the simulator does too.
        if server.mustStop { return stop(server.member) }
        if isDone && server.isStalled {
            server.isStalled = false
            report(.stalled(false), to: server)
        } else if !isDone && !server.isStalled {
            server.isStalled = true
            report(.stalled(true), to: server)
        }
        server.isDiskBusy = !isDone || !server.orders.isEmpty || !server.executor.isIdle
        if server.isDiskBusy {
            let delay = diskDelay(of: server) + (isDone ? 0 : knobs.tick / 4)
            schedule(.disk(server.member, life: server.life), in: delay)
        }
    }

    /// - Returns: false if the write failed and must be retried.
    @discardableResult
    func writeOrders(_ server: LiveServer, limit: Int) -> Bool {
        do throws(StorageError) {
            let member = members[server.member]
            let batch = Array(server.orders.prefix(limit))
            server.orders.removeFirst(batch.count)
            server.executor.enqueue(batch)
            func append(_ run: ProposalRun) {
                server.log.append(run)
                for proposal in run { member.noteInBatch(proposal) }
            }
            while let step = server.executor.next(after: server.log.lastZxid, append: append) {
                try perform(step, server)
                server.executor.finished(step)
                // A sync takes time, so a crash can come between it and the next step.
                if case .sync = step { break }
            }
            return true
        } catch {
            if error.code == .failed { return passesOver(server) }
            fail(.recovery, "\(members[server.member].id) cannot write: \(error.message)")
            return true
        }
    }

    private func perform(_ step: DiskExecutor.Step, _ server: LiveServer) throws(StorageError) {
        switch step {
        case .sync(let zxid, _):
            try server.log.flush()
            members[server.member].batchTimes.removeAll(keepingCapacity: true)
            checker.persisted(upTo: zxid, by: server.member)
            if zxid > server.acknowledged { report(.persisted(zxid), to: server) }
        case .enterEpoch(let zxid):
            var files = SimulatedFiles(disk: members[server.member].disk)
            try server.log.enterEpoch(of: zxid, announcingIn: &files)
        case .perform(let order): try write(order, server)
        }
    }

    private func write(_ order: StepEffects.Disk, _ server: LiveServer) throws(StorageError) {
        var files = SimulatedFiles(disk: members[server.member].disk)
        if order.cancelsSnapshots { cancelSnapshots(of: server) }
        switch order {
        case .append: preconditionFailure("the executor appends entries itself")
        case .rollLog: try server.log.roll()
        case .writeSnapshot(let snapshot): begin(snapshot, server)
        case .quarantine: _ = try server.state.quarantine(in: &server.store)
        case .noteEnsembleExists: try RecoveringFile.noteEnsembleExists(in: &files)
        case .finishRecovery:
            let isRepair = server.state.repair != nil
            try server.state.finishRecovery(in: &files)
            if isRepair { statistics[.repairs] += 1 }
        case .saveEpochs(let accepted, let current):
            if now < members[server.member].directoryFullUntil { throw SimulatedDisk.fault }
            if sabotage != .losesEpochs {
                try EpochFiles.save(accepted: accepted, current: current, in: &files)
            }
            report(.epochsSaved, to: server)
        case .saveSummary(let summary): try server.state.save(summary, in: &files)
        case .saveLeaderVoters(let list): try server.state.save(leaderVoters: list, in: &files)
        case .saveMembership(let membership):
            try server.state.save(membership, in: &files)
            members[server.member].membership = membership
        case .noteCommitted(let zxid): try LineageFile.note(committed: zxid, in: &files)
        case .release: break
        case .reloadTree:
            statistics[.treesReloaded] += 1
            // A real server stops if this fails.
            server.mustStop = true
            try server.log.roll()
            report(
                .reloaded(SimulatedTreeBox(try server.state.recoverTree(from: &server.store))),
                to: server)
            server.mustStop = false
        case .truncate(let zxid, let reloads): try truncate(after: zxid, reloads: reloads, server)
        case .installSnapshot(let snapshot): try install(snapshot, server)
        }
    }

    // MARK: Truncation and replacement

    private func truncate(after zxid: Zxid, reloads: Bool, _ server: LiveServer)
        throws(StorageError)
    {
        let member = members[server.member]
        note("\(member.id) truncates after \(zxid)")
        statistics[.truncations] += 1
        checker.truncates(after: zxid, by: server.member)
        let kept =
            sabotage == .keepsSnapshots
            ? FileCopies(member.disk, "snapshot.") { $0 > zxid } : nil
        do throws(StorageError) {
            try server.log.truncate(after: zxid, in: &server.store)
            let tree =
                reloads ? SimulatedTreeBox(try server.state.recoverTree(from: &server.store)) : nil
            kept?.putBack(member.disk)
            checker.hasTruncated(server.member)
            report(.truncated(after: zxid, tree), to: server)
        } catch {
            note("\(member.id) cannot truncate: \(error.message)")
            server.mustStop = true
            throw StorageError(.failed, error.message)
        }
    }

    private func install(
        _ snapshot: TreeSnapshot, _ server: LiveServer
    ) throws(StorageError) {
        let member = members[server.member]
        note("\(member.id) replaces all it has by a snapshot of \(snapshot.zxid)")
        checker.replaces(server.member)
        let old = sabotage == .keepsOldLog ? FileCopies(member.logDisk, "log.") { _ in true } : nil
        if sabotage != .installsInMemory {
            try server.log.replace(with: snapshot, in: &server.store)
        }
        old?.putBack(member.logDisk)
        checker.hasReplaced(server.member)
        statistics[.snapshotsInstalled] += 1
        report(.snapshotInstalled, to: server)
    }

    // MARK: Snapshots

    private func begin(_ snapshot: TreeSnapshot, _ server: LiveServer) {
        server.snapshots.append(snapshot)
        if server.isSnapshotBusy { return }
        server.isSnapshotBusy = true
        let delay = diskDelay(of: server) + upTo(Int64(10 * knobs.diskDelay))
        server.snapshotEndsAt = now + delay + Int64(knobs.snapshotMicroseconds)
        schedule(.snapshots(server.member, life: server.life), at: server.snapshotEndsAt)
    }

    private func cancelSnapshots(of server: LiveServer) {
        for _ in server.snapshots { report(.snapshotEnded, to: server) }
        server.snapshots.removeAll()
    }

    func workSnapshots(_ server: LiveServer) {
        server.isSnapshotBusy = false
        guard !server.snapshots.isEmpty else { return }
        writeNextSnapshot(server)
        report(.snapshotEnded, to: server)
        if !server.snapshots.isEmpty {
            server.isSnapshotBusy = true
            schedule(.snapshots(server.member, life: server.life), in: diskDelay(of: server))
        }
    }

    func writeNextSnapshot(_ server: LiveServer) {
        guard let snapshot = server.snapshots.popFirst() else { return }
        do throws(StorageError) {
            try server.store.write(snapshot)
            statistics[.snapshotsWritten] += 1
            note("\(members[server.member].id) has written a snapshot of \(snapshot.zxid)")
            if knobs.snapshotsKept > 0 {
                let needed = sabotage == .purgesNeededLog ? nil : server.core.neededLog
                try server.store.purge(keeping: knobs.snapshotsKept, sparingLogAfter: needed)
            }
        } catch {
            note("\(members[server.member].id) has not written a snapshot: \(error.message)")
        }
    }

    // MARK: Reports

    /// Delivers a report to the core after a short delay, in order.
    func report(_ report: DiskReport, to server: LiveServer) {
        server.lastReportAt = max(server.lastReportAt, now + upTo(400))
        schedule(.diskReport(report, server.member, life: server.life), at: server.lastReportAt)
    }

    func deliverDiskReport(_ report: DiskReport, to server: LiveServer) {
        switch report {
        case .truncated(let zxid, let box):
            step(server) { core, now, effects in
                if let tree = box?.take() {
                    core.reloaded(tree, for: .truncated(after: zxid), at: now, into: &effects)
                    checker.hasReplacedTree(server.member)
                } else {
                    checker.replicas[server.member].pending.removeAll { $0.zxid > zxid }
                    core.step(.quorum(.truncated(after: zxid)), at: now, into: &effects)
                }
            }
        case .reloaded(let box):
            step(server) { core, now, effects in
                if let tree = box.take() { core.reloaded(tree, at: now, into: &effects) }
                checker.hasReplacedTree(server.member)
            }
        case .snapshotInstalled:
            step(server) { core, now, effects in
                core.snapshotInstalled(at: now, into: &effects)
                checker.hasReplacedTree(server.member)
            }
        case .persisted(let zxid):
            step(server) { core, now, effects in
                core.step(.persisted(zxid), at: now, into: &effects)
            }
        case .epochsSaved:
            step(server) { core, now, effects in
                core.step(.quorum(.epochsSaved), at: now, into: &effects)
            }
        case .snapshotEnded:
            step(server) { core, now, effects in
                core.step(.snapshotEnded, at: now, into: &effects)
            }
        case .stalled(let isStalled):
            note("\(members[server.member].id): the disk \(isStalled ? "refuses" : "works again")")
            step(server) { core, now, effects in
                core.step(isStalled ? .storageStalled : .storageResumed, at: now, into: &effects)
            }
        case .logRead(let log, let link):
            step(server) { core, now, effects in
                core.step(.quorum(.logRead(log, link)), at: now, into: &effects)
            }
        case .drained(let link):
            step(server) { core, now, effects in
                core.step(.quorum(.learnerDrained(link)), at: now, into: &effects)
            }
        }
    }

    // MARK: Reading

    func readLog(
        from start: Zxid, through end: Zxid, for wire: Wire, of server: LiveServer
    ) {
        statistics[.logsRead] += 1
        let files = SimulatedFiles(disk: members[server.member].logDisk)
        var proposals: [Proposal]?
        do throws(StorageError) {
            let batch = try LogHistory.read(
                from: start, through: end, batchBytes: knobs.batchBytes,
                limitBytes: wire.isStreaming ? nil : 100_000, resumingAt: wire.logPosition,
                in: files)
            wire.logPosition = batch?.end
            proposals = batch?.entries
        } catch {
            // Startup does not read logs older than its snapshot, so damage to them shows only now.
            if !members[server.member].wasDamaged {
                fail(.recovery, "the log of \(members[server.member].id): \(error.message)")
            }
        }
        let isRefused =
            oneIn(wire.isStreaming ? 64 : 8) && !knobs.hasOnlyLoad && !knobs.hasOnlyHiccups
        let answer = DiskReport.logRead(isRefused ? nil : proposals, wire.leaderLink)
        guard sabotage == .waitsForSnapshots, !server.snapshots.isEmpty else {
            return report(answer, to: server)
        }
        schedule(.diskReport(answer, server.member, life: server.life), at: server.snapshotEndsAt)
    }
}
