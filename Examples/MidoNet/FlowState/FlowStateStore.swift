import MidoNetStorage

/// Keeps connections for the next agent of their ports, until they expire. MidoNet uses Cassandra.
protocol FlowStateStore: Sendable, CustomStringConvertible {
    /// Verifies that the store accepts writes. Call it first, and again after `save` has failed.
    func connect() async throws

    /// Stores or renews each connection under both of its ports. An empty batch is a heartbeat.
    ///
    /// - Throws: also if the store may have lost earlier batches, as it does in a restart.
    func save(_ connections: [Connection]) async throws

    /// The connections of a port that have not expired. If two conflict, the first is to be used.
    /// An entry that cannot be decoded is nil.
    func connections(of port: Port.ID) async throws -> [Connection?]
}

/// A failure of a ``FlowStateStore``, in words for an operator.
struct FlowStateError: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) {
        self.description = description
    }
}
