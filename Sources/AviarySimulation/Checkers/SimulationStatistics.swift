/// Coverage counters: how often runs reached each situation. A rule that is never exercised is not
/// tested.
package struct SimulationStatistics: Hashable, Sendable {
    package enum Count: Int, CaseIterable, Sendable {
        case happenings
        case simulatedMilliseconds

        // The protocol.
        case commits
        /// Leaders that began to serve.
        case epochs
        /// Leaders that stepped down because their epoch ran out of zxids.
        case epochsUsedUp
        /// How learners were synchronized.
        case diffs
        case truncs
        case snaps
        case observersSynchronized
        case truncations
        case snapshotsInstalled
        case snapshotsWritten
        case logsRead

        // Faults.
        case crashes
        case powerFailures
        case pauses
        case cuts
        case linksBroken
        case diskStalls
        case diskFaults
        case clockJumps
        case processesKilled
        case disksEmptied
        case disksRestored
        case foreignDisks
        case filesDamaged
        case repairs
        /// How often the ensemble's progress was checked while a minority had a fault.
        case progressChecks
        /// Members whose data the simulated operator moved away, as `aviary data set-aside` does,
        /// so that they could rejoin and sync from a leader.
        case dataSetAside
        /// How often the simulated operator had to restore service, by moving members' conflicting
        /// or damaged data away, or by restarting clients that were ahead of the kept history.
        case interventions
        /// Disks that were rolled back undetectably. After such a rollback, the checkers permit the
        /// loss of committed transactions.
        case rollbacks
        /// Leaders that lacked a committed transaction, in total and for each
        /// `ProtocolChecker.Loss`.
        case historiesGivenUp
        case lossesOfEveryCopy
        case lossesToOtherHistories
        case lossesByFounding
        case lossesByRollback
        case leaderTransfers
        case foreignRequests
        case reconfigurations
        /// Socket reads between servers that returned several writes at once.
        case gatheredReads
        /// Runs of more than one transaction that were logged, sent or received.
        case longRuns

        // Clients.
        case sessionsMade
        case sessionsClosed
        case sessionsExpired
        case sessionsEndedByLoss
        case sessionsRefused
        /// Session closes that omit their ephemerals, because the list would be too long for a
        /// server to read.
        case endsWithoutList
        case revalidations
        case reconnections
        case localSessions
        case localSessionsUpgraded
        case readOnlySpells
        case readOnlySessions
        case writesAnswered
        case writesForwarded
        case writesRefused
        case readsAnswered
        case syncsAnswered
        case eventsReceived
        /// Replies to ClickHouse Keeper's requests that were checked.
        case keeperRequests
        case listsEdited
        /// Members that started with a hole in the last batch of their log.
        case tornBatches
        /// Writes to slow clients, after which their sockets were unwritable.
        case backlogs
        /// Reports of a write that a full tree refused.
        case fullTrees
        /// Members that went back to their own files, because a leader's snapshot did not arrive.
        case treesReloaded
        case connectionsHeld
        case requestsResubmitted
        case aclsInherited
        case settingsApplied
        /// Attempts to resume another client's session.
        case takeoversRefused

        // The change feed.
        case transactionsStreamed
        case copiesCompared
        /// Cursors that had expired or diverged.
        case cursorsRefused
        /// Runs with a fault that breaks an assumption of the guarantees.
        case secondTierRuns
        /// Writes that were timed while one disk was slow.
        case writesBesideSlowDisk
        case drains
        case priorityHandOvers

        package var name: String { "\(self)" }

        /// The name as lowercase words, such as `sessions made` for `sessionsMade`.
        package var words: String {
            var words = ""
            for character in name {
                if character.isUppercase { words += " " }
                words += character.lowercased()
            }
            return words
        }
    }

    private var counts = [Int](repeating: 0, count: Count.allCases.count)

    package init() {}

    package subscript(count: Count) -> Int {
        get { counts[count.rawValue] }
        set { counts[count.rawValue] = newValue }
    }

    package mutating func add(_ other: SimulationStatistics) {
        for index in counts.indices { counts[index] += other.counts[index] }
    }
}
