package import AviaryWire

/// A copy of the sessions and their ephemeral nodes, taken in O(1), and listed without the lock.
package struct SessionsSnapshot: Sendable {
    let tracker: SessionTracker
    let timeouts: [SessionID: Int32]?
    let owned: [SessionID: [NodeID]]
    let nodes: NodeTable

    /// The sessions grouped by expiry time, in order; times are monotonic milliseconds.
    package var dueTimes: [(at: Int64, sessions: [SessionID])] { tracker.dueTimes }

    /// All sessions and their timeouts, in the order of their ids, on a learner. Nil on a leader,
    /// which knows the sessions' expiry times.
    package var learnerSessions: [(id: SessionID, timeoutMilliseconds: Int32)]? {
        timeouts?.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    /// Each session with ephemeral nodes, and their paths; both sorted.
    package var ephemerals: [(session: SessionID, paths: [Path])] {
        owned.sorted { $0.key < $1.key }.map { ($0.key, $0.value.map(nodes.path).sorted()) }
    }
}
