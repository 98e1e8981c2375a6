import AviaryClient

/// The failures from which a service can recover, as listed in <doc:Recovery>. Any other error ends
/// the service.
enum Failure {
    /// A request got no reply, or was rejected with a transient error. The session may be healthy.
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
            // A timeout of `waitUntilConnected` is not retried, because the caller set that limit
            // in order to give up.
            guard Retry(zk, .background).isTransient(error), !error.isFromConnectionWait else {
                return nil
            }
            self = .lostReply
        default: return nil
        }
    }
}
