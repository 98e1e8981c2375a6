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

extension RecipeError: CustomStringConvertible {
    /// A description of the failure and its remedy.
    public var description: String {
        switch self {
        case .timedOut:
            "the wait has timed out; try again, or allow more time"
        case .lockLost(let reason):
            "the lock, leadership, lease, claim or member id was lost (\(Self.cause(ofLoss: reason))); "
                + "another process may have it now, so acquire it again before you continue"
        case .numbersExhausted(let path):
            "\(path): its numbers are used up; leave a lock's path idle until the server removes it, "
                + "or move all users of a map to another path together; a counter keeps its value, "
                + "and cannot hold the sum"
        case .gone(let path):
            "\(path): the node was deleted, or never existed; check the path, and whether its owner "
                + "is running"
        case .nameTaken(let path):
            "\(path): another session has this name; if that is an earlier run of this process, wait "
                + "until its session has expired, otherwise give each process a name of its own"
        case .outcomeUnknown(let error):
            (error.path.map { "\($0): " } ?? "")
                + "the reply to a write was lost (\(error.cause)); it may or may not have been "
                + "applied: read before you write again"
        case .unreadable(let path, let reason):
            "\(path): the node cannot be read (\(reason)); check that all users of this path have "
                + "the same recipe and encoding"
        }
    }

    private static func cause(ofLoss reason: ClientError?) -> String {
        guard let reason else { return "the servers did not confirm it in time" }
        return reason.refusal == .noNode ? "its node was deleted" : reason.cause
    }
}
