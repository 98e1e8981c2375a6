/// What is done wrong on purpose, to see that it is found.
enum InjectedBug: String, CaseIterable {
    /// The server tells nobody of what they watch.
    case losesEvents = "loses-events"
    /// Whoever is woken up takes the lock without another look.
    case looksOnce = "looks-once"
    /// Whoever comes first when the lock is free has it.
    case hasNoLine = "has-no-line"
    /// Whoever gives up waiting leaves its node.
    case leavesNode = "leaves-node"
    /// Whoever has the lock believes that it keeps it, whatever becomes of its session.
    case trustsSession = "trusts-session"
    /// A double barrier lets members in before the last has come.
    case countsShort = "counts-short"
    /// Members leave a double barrier before their work is done.
    case leavesEarly = "leaves-early"
    /// A transaction changes what was read before it.
    case readsBefore = "reads-before"
}
