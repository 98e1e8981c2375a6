/// The state that the agent in a Helm chart's pod adds to `/readyz?pod`.
package struct PodReadiness: Sendable {
    /// The agent's state as JSON, which other pods and the chart's hooks read.
    let agent: String
    /// Whether to report the pod as ready although it is not serving clients, so that a rollout can
    /// continue without a quorum.
    let unblocksRollout: Bool

    /// Supplies the agent's state. The launcher binds this task-local value while it starts a
    /// server in a pod.
    package static let source = TaskLocal<(@Sendable () -> PodReadiness)?>(wrappedValue: nil)

    package init(agent: String, unblocksRollout: Bool) {
        self.agent = agent
        self.unblocksRollout = unblocksRollout
    }
}
