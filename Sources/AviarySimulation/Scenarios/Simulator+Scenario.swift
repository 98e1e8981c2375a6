import AviaryCore
import Zab

/// Injects a scenario's faults.
extension Simulator {
    func carryOut(_ fault: Scenario.Fault) {
        switch fault {
        case .crash(let target): if let index = find(target) { crash(index) }
        case .kill(let target): if let index = find(target) { kill(index) }
        case .backUp(let target): if let index = find(target) { backUp(index) }
        case .replaceDisk(let target, let replacement):
            if let index = find(target) { replaceDisk(of: index, by: replacement) }
        case .pause(let target, let length):
            if let index = find(target) { pause(index, until: now + length) }
        case .isolate(let target, let length):
            guard let index = find(target) else { return }
            for other in members.indices where other != index {
                cut(index, other, until: now + length, isOneWay: false, breaks: false)
            }
        case .cut(let one, let other, let length):
            guard members.indices.contains(one), members.indices.contains(other) else { return }
            cut(one, other, until: now + length, isOneWay: false, breaks: false)
        case .stallDisk(let target, let length):
            guard let index = find(target) else { return }
            statistics[.diskStalls] += 1
            members[index].diskStalledUntil = now + length
        case .slowDisk(let target, let length):
            guard let index = find(target) else { return }
            (members[index].diskSlowUntil, members[index].diskSlowness) = (now + length, 100_000)
        case .depose(let target, let length):
            if let index = find(target) { depose(index, until: now + length) }
        case .throttle(let target, let length):
            if let index = find(target) { members[index].linkSlowUntil = now + length }
        case .mute(let target, let length):
            if let index = find(target) { mute(index, until: now + length) }
        case .damage(let target): if let index = find(target) { damageFiles(of: index) }
        case .failPower: failPower()
        case .stop(let target, let length):
            guard let index = find(target) else { return }
            stop(index)
            members[index].downUntil = now + length
            schedule(.start(index), in: length)
        case .block(let one, let other, let length):
            guard members.indices.contains(one), members.indices.contains(other) else { return }
            cut(one, other, until: now + length, isOneWay: true, breaks: false)
        case .delete(let target, let file):
            if let index = find(target) { damageFiles(of: index, deleting: file) }
        case .editList(let target): if let index = find(target) { editList(of: index) }
        case .reconfigure(let voters):
            let client = clients.first { $0.phase == .established && $0.pending.isEmpty }
            client?.ask(.reconfigure(voters: voters, observers: []), self)
        }
    }

    private func find(_ target: Scenario.Target) -> Int? {
        switch target {
        case .leader: leader
        case .member(let index): members.indices.contains(index) ? index : nil
        }
    }
}

extension Knobs {
    private static var settable: [String: WritableKeyPath<Knobs, Int>] {
        [
            "voters": \.voters, "observers": \.observers, "clients": \.clients,
            "batchBytes": \.batchBytes, "writeWindowBytes": \.writeWindowBytes,
            "historyLimit": \.historyLimit, "snapCount": \.snapCount,
            "snapshotsKept": \.snapshotsKept, "linkDelayMicroseconds": \.linkDelay,
            "busyReaders": \.busyReaders, "firstClientMicroseconds": \.firstClientAt,
            "diskDelayMicroseconds": \.diskDelay, "thinkTimeMicroseconds": \.thinkTime,
            "pipelineDepth": \.pipelineDepth, "sessionTicks": \.sessionTicks,
            "faultTicks": \.faultTicks, "faultGapMicroseconds": \.faultGap,
            "faultLengthMicroseconds": \.faultLength, "maximumFrameLength": \.maximumFrameLength,
            "maximumTransactionBytes": \.maximumTransactionBytes,
            "ephemeralsPerSession": \.ephemeralsPerSession, "calmTicks": \.calmTicks,
            "learnerWindowBytes": \.learnerWindowBytes, "linkBytesPerSecond": \.linkBytesPerSecond,
            "linkQueueBytes": \.linkQueueBytes, "snapshotMicroseconds": \.snapshotMicroseconds,
            "leaderMicrosecondsPerByte": \.leaderMicrosecondsPerByte,
            "learnerMicrosecondsPerByte": \.learnerMicrosecondsPerByte,
            "tenantRequestsPerSecond": \.tenantRequestsPerSecond,
            "memoryLimitBytes": \.memoryLimitBytes,
        ]
    }

    private static var switches: [String: WritableKeyPath<Knobs, Bool>] {
        [
            "readsLog": \.readsLog, "prefersSnapshots": \.prefersSnapshots,
            "leaderServes": \.leaderServes, "crashesOnly": \.crashesOnly,
            "diskFaults": \.diskFaults, "localSessions": \.localSessions,
            "localSessionsUpgrading": \.localSessionsUpgrading, "readOnlyMode": \.readOnlyMode,
            "hasForeignRequests": \.hasForeignRequests, "killsProcesses": \.killsProcesses,
            "losesDisks": \.losesDisks, "grows": \.grows, "reconfigures": \.reconfigures,
            "observerMasters": \.observerMasters, "realTimeouts": \.realTimeouts,
            "separateLogDisk": \.separateLogDisk, "damagesFiles": \.damagesFiles,
            "syncsOften": \.syncsOften, "foundsWithAllVoters": \.foundsWithAllVoters,
            "joinsOnly": \.joinsOnly,
            "transfersLeader": \.transfersLeader, "hasOnlyLoad": \.hasOnlyLoad,
            "hasIdleClient": \.hasIdleClient, "keeperExtensions": \.keeperExtensions,
            "reordersSectors": \.reordersSectors, "addsVoterByHand": \.addsVoterByHand,
            "removesVoterByHand": \.removesVoterByHand,
            "reconfiguresAtRandom": \.reconfiguresAtRandom, "hasSlowClients": \.hasSlowClients,
            "holdsConnections": \.holdsConnections, "hasOnlyHiccups": \.hasOnlyHiccups,
            "reusesXids": \.reusesXids, "hasImpatientClients": \.hasImpatientClients,
            "variesTimeouts": \.variesTimeouts, "hasSilentMachines": \.hasSilentMachines,
            "breaksAssumptions": \.breaksAssumptions, "hasPriorities": \.hasPriorities,
            "drains": \.drains, "retainsHistory": \.retainsHistory,
        ]
    }

    static func canSet(_ name: String, to value: Int) -> Bool {
        if switches[name] != nil || ApacheHabit(rawValue: name) != nil {
            return value == 0 || value == 1
        }
        if name == "grouping" { return Grouping.allCases.indices.contains(value) }
        let isLarge = value > 0 || name == "observers" || name == "snapshotsKept"
        let isOther = ["tickMilliseconds", "initLimit", "syncLimit", "endOfEpoch"].contains(name)
        return (settable[name] != nil || isOther) && isLarge && value >= 0 && value < 1 << 31
    }

    /// Sets a knob, by the name that a run prints for it.
    mutating func set(_ name: String, to value: Int) {
        if let path = Self.settable[name] { self[keyPath: path] = value }
        if let path = Self.switches[name] { self[keyPath: path] = value == 1 }
        if let habit = ApacheHabit(rawValue: name) {
            if value == 1 { habits.insert(habit) } else { habits.remove(habit) }
        }
        if name == "realTimeouts", value == 1 { useRealTimeouts(tick: 2_000_000) }
        if name == "hasOnlyLoad", value == 1 { useOnlyLoad() }
        if name == "hasOnlyHiccups", value == 1 { useOnlyHiccups() }
        if name == "tickMilliseconds" { tick = Int64(value) * 1000 }
        if name == "grouping" { grouping = Grouping.allCases[value] }
        if name == "initLimit" { initLimit = Int64(value) }
        if name == "syncLimit" { syncLimit = Int64(value) }
        if name == "endOfEpoch" { endOfEpoch = UInt32(value) }
    }
}
