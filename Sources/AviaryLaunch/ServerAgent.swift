/// Runs beside a server in its process, and decides when SIGTERM takes effect.
///
/// The agent in a pod of the Helm chart is one. It needs the client and the tools, which a server
/// by itself is built without.
package protocol ServerAgent: Sendable {
    /// The agent's state, for `/readyz?pod`.
    var json: String { get }

    /// Whether to report the server as ready although it is not serving clients.
    var unblocksRollout: Bool { get }

    /// Receives the first SIGTERM.
    func requestStop()

    /// Returns when the server may stop, after `requestStop`.
    func accompany(_ server: RunningServer, log: @escaping @Sendable (String) -> Void) async
}
