/// The knobs by name, as a run prints them and a scenario sets them.
extension Knobs {
    private struct Number {
        let name: String
        let get: (Knobs) -> Int
        let set: (inout Knobs, Int) -> Void

        init<Value: BinaryInteger>(_ name: String, _ path: WritableKeyPath<Knobs, Value>) {
            self.name = name
            get = { Int($0[keyPath: path]) }
            set = { $0[keyPath: path] = Value($1) }
        }
    }

    private static var numbers: [Number] {
        [
            Number("voters", \.voters), Number("observers", \.observers),
            Number("clients", \.clients), Number("tickMilliseconds", \.tickMilliseconds),
            Number("initLimit", \.initLimit), Number("syncLimit", \.syncLimit),
            Number("historyLimit", \.historyLimit), Number("snapCount", \.snapCount),
            Number("snapshotsKept", \.snapshotsKept),
            Number("preallocateBytes", \.preallocateBytes),
            Number("logSizeLimitBytes", \.logSizeLimitBytes),
            Number("maximumFrameLength", \.maximumFrameLength),
            Number("maximumReplyBatchBytes", \.maximumReplyBatchBytes),
            Number("globalOutstandingLimit", \.globalOutstandingLimit),
            Number("batchBytes", \.batchBytes), Number("writeWindowBytes", \.writeWindowBytes),
            Number("snapshotPieceBytes", \.snapshotPieceBytes),
            Number("linkDelayMicroseconds", \.linkDelay), Number("busyReaders", \.busyReaders),
            Number("firstClientMicroseconds", \.firstClientAt),
            Number("diskDelayMicroseconds", \.diskDelay),
            Number("clockDriftPerMillion", \.clockDrift),
            Number("thinkTimeMicroseconds", \.thinkTime), Number("pipelineDepth", \.pipelineDepth),
            Number("sessionTicks", \.sessionTicks), Number("faultTicks", \.faultTicks),
            Number("faultGapMicroseconds", \.faultGap),
            Number("faultLengthMicroseconds", \.faultLength),
            Number("maximumNotificationTicks", \.maximumNotificationTicks),
            Number("endOfEpoch", \.endOfEpoch),
            Number("maximumTransactionBytes", \.maximumTransactionBytes),
            Number("ephemeralsPerSession", \.ephemeralsPerSession),
            Number("calmTicks", \.calmTicks), Number("learnerWindowBytes", \.learnerWindowBytes),
            Number("linkBytesPerSecond", \.linkBytesPerSecond),
            Number("linkQueueBytes", \.linkQueueBytes),
            Number("snapshotMicroseconds", \.snapshotMicroseconds),
            Number("leaderMicrosecondsPerByte", \.leaderMicrosecondsPerByte),
            Number("learnerMicrosecondsPerByte", \.learnerMicrosecondsPerByte),
            Number("tenantRequestsPerSecond", \.tenantRequestsPerSecond),
            Number("memoryLimitBytes", \.memoryLimitBytes), Number("runBytes", \.runBytes),
            Number("secretStage", \.secretStage),
        ]
    }

    private static var switches: KeyValuePairs<String, WritableKeyPath<Knobs, Bool>> {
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
            "joinsOnly": \.joinsOnly, "transfersLeader": \.transfersLeader,
            "hasOnlyLoad": \.hasOnlyLoad, "hasIdleClient": \.hasIdleClient,
            "keeperExtensions": \.keeperExtensions, "reordersSectors": \.reordersSectors,
            "addsVoterByHand": \.addsVoterByHand, "removesVoterByHand": \.removesVoterByHand,
            "reconfiguresAtRandom": \.reconfiguresAtRandom, "hasSlowClients": \.hasSlowClients,
            "holdsConnections": \.holdsConnections, "hasOnlyHiccups": \.hasOnlyHiccups,
            "reusesXids": \.reusesXids, "hasImpatientClients": \.hasImpatientClients,
            "variesTimeouts": \.variesTimeouts, "hasSilentMachines": \.hasSilentMachines,
            "breaksAssumptions": \.breaksAssumptions, "hasPriorities": \.hasPriorities,
            "drains": \.drains, "retainsHistory": \.retainsHistory, "inheritsACLs": \.inheritsACLs,
            "changesSettings": \.changesSettings, "takesSingleSteps": \.takesSingleSteps,
            "forceSnapshotSync": \.forceSnapshotSync,
        ]
    }

    /// Each knob and its value, for display.
    package var fields: [(name: String, value: String)] {
        var fields = Self.numbers.map { (name: $0.name, value: String($0.get(self))) }
        for (name, path) in Self.switches { fields.append((name, String(self[keyPath: path]))) }
        for habit in ApacheHabit.allCases {
            fields.append((habit.rawValue, String(habits.contains(habit))))
        }
        return fields + [(name: "grouping", value: grouping.rawValue)]
    }

    static func canSet(_ name: String, to value: Int) -> Bool {
        if switches.contains(where: { $0.key == name }) || ApacheHabit(rawValue: name) != nil {
            return value == 0 || value == 1
        }
        if name == "grouping" { return Grouping.allCases.indices.contains(value) }
        let minimum = name == "observers" || name == "snapshotsKept" ? 0 : 1
        return numbers.contains { $0.name == name } && (minimum..<1 << 31).contains(value)
    }

    mutating func set(_ name: String, to value: Int) {
        for number in Self.numbers where number.name == name { number.set(&self, value) }
        for (key, path) in Self.switches where key == name { self[keyPath: path] = value == 1 }
        if let habit = ApacheHabit(rawValue: name) {
            if value == 1 { habits.insert(habit) } else { habits.remove(habit) }
        }
        if name == "realTimeouts", value == 1 { useRealTimeouts(tick: 2_000_000) }
        if name == "hasOnlyLoad", value == 1 { useOnlyLoad() }
        if name == "hasOnlyHiccups", value == 1 { useOnlyHiccups() }
        if name == "grouping" { grouping = Grouping.allCases[value] }
    }
}
