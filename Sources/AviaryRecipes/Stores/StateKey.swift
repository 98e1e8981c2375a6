/// Identifies a kind of state, and the policy for concurrent writers.
public struct StateKey: Hashable, Sendable {
    /// How to handle a write if another session has already set the state.
    public enum Policy: Hashable, Sendable {
        /// The first session keeps the key until it removes the state or ends.
        case first
        /// The newest value replaces the previous value, without a gap.
        case last
        /// Each session sets its own value, and the key holds all these values.
        case multiple
    }

    public let name: String
    public let policy: Policy
    /// Whether the state belongs to a separate session with a short timeout, so that a crash is
    /// noticed sooner.
    public let isFailFast: Bool

    public init(_ name: String, _ policy: Policy, isFailFast: Bool = false) {
        self.name = name
        self.policy = policy
        self.isFailFast = isFailFast
    }
}
