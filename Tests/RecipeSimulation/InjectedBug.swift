/// A deliberate bug, which shows that the simulation detects it.
enum InjectedBug: String, CaseIterable {
    /// The server sends no watch events.
    case losesEvents = "loses-events"
    /// A waiter that is woken takes the lock without checking that it is first in the queue.
    case looksOnce = "looks-once"
    /// The lock has no queue: the first client to try while it is free gets it.
    case hasNoLine = "has-no-line"
    /// A client that stops waiting does not delete its lock node.
    case leavesNode = "leaves-node"
    /// The holder assumes that it still has the lock after its session is lost.
    case trustsSession = "trusts-session"
    /// A double barrier lets members in before the last one has arrived.
    case countsShort = "counts-short"
    /// Members leave a double barrier before their work is done.
    case leavesEarly = "leaves-early"
    /// A transaction updates a value that was read before the transaction began.
    case readsBefore = "reads-before"
}
