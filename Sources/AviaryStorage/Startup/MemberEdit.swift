import AviaryWire
import Zab

/// An operator's edit of the voters that decides whether the next epoch may lack committed writes.
enum MemberEdit: Hashable, Sendable {
    /// The server wrote alone, and now has other voters. They are empty, but have lost nothing.
    case leavesSolitude
    /// These voters are gone, and may have committed writes without the others.
    case removesQuorum([ServerID])

    /// Nil for any other edit, and if nothing has changed.
    init?(from former: QuorumVerifier, to voters: [ServerID], on server: ServerID) {
        let removed = former.voters.filter { !voters.contains($0) }
        if former.voters == [server], voters != [server] {
            self = .leavesSolitude
        } else if former.isQuorum(removed) {
            self = .removesQuorum(removed)
        } else {
            return nil
        }
    }
}
