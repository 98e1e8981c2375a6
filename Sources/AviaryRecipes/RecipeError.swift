public import AviaryClient

/// The reason why a recipe failed, other than an error of the client.
public enum RecipeError: Error, Hashable, Sendable {
    /// The operation timed out. The recipe's nodes are deleted, at the latest when a server is
    /// reachable again.
    case timedOut
    /// The lock, leadership, lease, claim or member id was lost, or could not be confirmed in time.
    /// The body was cancelled, and has ended.
    case lockLost(ClientError?)
    /// The parent's sequence numbers are used up. Leave the parent idle until the server removes
    /// it, or use another path.
    case numbersExhausted(Path)
    /// The awaited node was deleted.
    case gone(Path)
    /// Another session has a node with this name.
    case nameTaken(Path)
    /// The reply to a write was lost, and it is impossible to tell whether it was applied.
    case outcomeUnknown(ClientError)
    /// The data at this path belongs to another recipe, or cannot be read.
    case unreadable(Path, String)
}
