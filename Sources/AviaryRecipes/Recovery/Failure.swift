import AviaryClient

/// The failures from which a service recovers, as <doc:Recovery> lists them. Any other error ends it.
enum Failure {
    /// A request got no answer, or was rejected for now. The session may be healthy.
    case lostReply
    /// A lock, leadership, lease, claim or member id is no longer held.
    case lostLock
    case lostSession

    /// Returns nil if running the work again would not help.
    init?(_ error: any Error, in zk: ZooKeeper) {
        switch error {
        case RecipeError.lockLost: self = .lostLock
        case RecipeError.outcomeUnknown(let cause): self.init(cause, in: zk)
        case is SessionGuard.Loss: self = .lostSession
        case let error as ClientError where error.code == .sessionExpired: self = .lostSession
        case let error as ClientError:
            // A program that limits its wait for a connection wants to give up.
            guard Retry(zk, .background).isTransient(error), !error.isFromConnectionWait else {
                return nil
            }
            self = .lostReply
        default: return nil
        }
    }
}
