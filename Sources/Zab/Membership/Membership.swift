package import AviaryWire

/// One member's view of the ensemble: the last committed configuration, and any proposed since.
///
/// Source: QuorumPeer.setQuorumVerifier and setLastSeenQuorumVerifier, ZooKeeper 3.9.5.
package struct Membership: Hashable, Sendable {
    /// This member's id.
    package let server: ServerID
    /// `reconfigEnabled`. If false, a new configuration is adopted only if it is a later version
    /// with the same members. That case is needed because an Apache leader with reconfig enabled
    /// assigns the configuration its first version, and its members do not follow a server with an
    /// older version.
    package let mayChange: Bool
    package private(set) var committed: EnsembleConfiguration
    /// A configuration newer than the committed one. It may never be committed.
    package private(set) var proposed: EnsembleConfiguration?
    /// A joint verifier while a configuration is proposed.
    package private(set) var verifier: QuorumVerifier
    /// An observer receives commits but does not vote.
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

    /// Whether a server is a voter in the committed configuration. A voter that is only in the
    /// proposed configuration is unknown to members that lack the proposal, so they could not elect
    /// it.
    func mayLead(_ server: ServerID) -> Bool { verifier.current.voters.contains(server) }

    /// The newest configuration that this member knows.
    package var latest: EnsembleConfiguration { proposed ?? committed }

    private func admits(_ next: EnsembleConfiguration) -> Bool {
        mayChange || next.hasSameVotes(as: committed)
    }

    /// Records a proposed configuration. From now on, a quorum needs a quorum of both
    /// configurations.
    ///
    /// - Returns: whether anything changed.
    mutating func propose(_ next: EnsembleConfiguration) -> Bool {
        guard next.version > latest.version, admits(next) else { return false }
        proposed = next
        update()
        return true
    }

    /// - Parameter overrules: whether `next` also replaces a configuration with a later version.
    /// - Returns: whether anything changed.
    mutating func commit(_ next: EnsembleConfiguration, overrules: Bool = false) -> Bool {
        guard next.version > committed.version || overrules && next.version < committed.version,
            admits(next)
        else { return false }
        committed = next
        if let other = proposed, other.version <= next.version || overrules { proposed = nil }
        update()
        return true
    }

    /// Adopts the leader's proposed configuration. A local proposal that was truncated from the log
    /// is dropped.
    ///
    /// - Parameter latest: the newest configuration that the leader knows; nil means the committed
    ///   one.
    /// - Returns: whether anything changed.
    mutating func agree(on latest: EnsembleConfiguration?) -> Bool {
        let next = latest.flatMap { $0.version > committed.version && admits($0) ? $0 : nil }
        if next == proposed { return false }
        proposed = next
        update()
        return true
    }
}
