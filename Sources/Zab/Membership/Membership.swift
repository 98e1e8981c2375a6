package import AviaryWire

/// Who the members of the ensemble are, as one of them knows it: what was decided last, and what is
/// proposed since.
///
/// Source: QuorumPeer.setQuorumVerifier and setLastSeenQuorumVerifier, ZooKeeper 3.9.5.
package struct Membership: Hashable, Sendable {
    /// This one.
    package let server: ServerID
    /// `reconfigEnabled`. Without it only a later version of the same members is taken over: an Apache
    /// leader that has it gives the configuration its first version, and its members follow nobody who
    /// has an older one.
    package let mayChange: Bool
    package private(set) var committed: EnsembleConfiguration
    /// Later than what is committed. It may never be.
    package private(set) var proposed: EnsembleConfiguration?
    /// Of both configurations, while there are two.
    package private(set) var verifier: QuorumVerifier
    /// An observer hears what is decided, and decides nothing.
    package private(set) var isObserver: Bool

    package init(
        of server: ServerID, in committed: EnsembleConfiguration,
        proposed: EnsembleConfiguration? = nil, mayChange: Bool = false
    ) {
        self.server = server
        self.mayChange = mayChange
        self.committed = committed
        self.proposed = proposed.flatMap { $0.version > committed.version ? $0 : nil }
        verifier = committed.verifier
        isObserver = false
        update()
    }

    private mutating func update() {
        verifier = committed.verifier
        if let proposed {
            verifier = QuorumVerifier(current: verifier, next: proposed.verifier)
        }
        isObserver = committed.member(server)?.isObserver ?? false
    }

    package var isVoter: Bool { !isObserver && verifier.voters.contains(server) }

    /// Whether all who may have to elect a server know it. Who is only proposed to vote is unknown to
    /// those that lack the proposal.
    func mayLead(_ server: ServerID) -> Bool { verifier.current.voters.contains(server) }

    /// The last that this member has heard of.
    package var latest: EnsembleConfiguration { proposed ?? committed }

    private func admits(_ next: EnsembleConfiguration) -> Bool {
        mayChange || next.hasSameVotes(as: committed)
    }

    /// From now on, sets of servers that decide have to do so in this configuration too.
    ///
    /// - Returns: whether it is news.
    mutating func propose(_ next: EnsembleConfiguration) -> Bool {
        guard next.version > latest.version, admits(next) else { return false }
        proposed = next
        update()
        return true
    }

    /// - Parameter overrules: whether it replaces a later version too.
    /// - Returns: whether it is news.
    mutating func commit(_ next: EnsembleConfiguration, overrules: Bool = false) -> Bool {
        guard next.version > committed.version || overrules && next.version < committed.version,
            admits(next)
        else { return false }
        committed = next
        if let other = proposed, other.version <= next.version || overrules { proposed = nil }
        update()
        return true
    }

    /// Knows of no other proposal than a leader does. One that was cut off with the end of the log is
    /// gone.
    ///
    /// - Parameter latest: the last configuration that the leader has heard of; nil: what is committed.
    /// - Returns: whether it is news.
    mutating func agree(on latest: EnsembleConfiguration?) -> Bool {
        let next = latest.flatMap { $0.version > committed.version && admits($0) ? $0 : nil }
        if next == proposed { return false }
        proposed = next
        update()
        return true
    }
}
