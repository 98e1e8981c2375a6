package import AviaryWire
import NIOCore
import Zab

/// Decides whether Keeper's extensions are announced.
///
/// The server never has to withdraw an announcement: only the leader must understand Keeper's
/// requests, and a change to a leader that does not closes the connections that use them.
extension ServerCore {
    /// Whether a client that asks now is offered the extensions.
    package var announcesExtensions: Bool { database.announcesExtensions }

    /// Call when the role, the members or the supporters have changed.
    mutating func updateAnnouncement() { database.announcesExtensions = extensionBlockers.isEmpty }

    /// The members that keep the extensions off, sorted. A leader without support is named alone,
    /// because its learners hear nothing about each other.
    package var extensionBlockers: [ServerID] {
        guard settings.keeperExtensions else { return [settings.server] }
        if let leaderID, !extensionSupport.supporters.contains(leaderID) { return [leaderID] }
        return Set(membership.memberIDs).subtracting(extensionSupport.supporters).sorted()
    }

    /// The list that the driver stores, and passes to the next start.
    package var storedSupporters: [ServerID] { extensionSupport.stored }

    /// On a learner, reports to the leader which members are known to support the extensions. Call
    /// when the role has changed.
    mutating func reportExtensions() {
        guard settings.keeperExtensions else { return }
        extensionSupport.restart(with: membership.memberIDs)
        guard isLearner, let leaderID else { return }
        forwardSupporters(extensionSupport.supporters, of: settings.server)
        extensionSupport.forget(leader: leaderID)
    }

    /// Handles a learner's report of the members that support the extensions. A learner that sends
    /// a ping without having sent a report does not support the extensions.
    mutating func noteExtensions(
        in message: LearnerMessage, from server: ServerID, over link: LinkID
    ) {
        guard settings.keeperExtensions else { return }
        switch message {
        case .extensions(let subject, let list):
            if subject == server { extensionSupport.noteReport(from: server, over: link) }
            takeSupporters(list, of: subject)
        // Ignore replies to leadership confirmation rounds: a learner may send those before it
        // starts serving, and so before its report.
        case .ping(let zxid, _) where zxid.round == nil:
            if extensionSupport.notePing(from: server, over: link) {
                takeSupporters([], of: server)
            }
        default: break
        }
    }

    mutating func adoptSupporters(_ list: [ServerID]) {
        extensionSupport.adopt(list)
        publishSupporters()
    }

    private mutating func takeSupporters(_ list: [ServerID], of server: ServerID) {
        guard isLeading else { return forwardSupporters(list, of: server) }
        extensionSupport.merge(list, of: server, members: membership.memberIDs)
        publishSupporters()
    }

    private mutating func forwardSupporters(_ list: [ServerID], of server: ServerID) {
        if peer.followsAviary { drive(.forward(.extensions(of: server, supporters: list))) }
    }

    /// How long the members may take to exchange their lists after an election.
    private static let exchangeMilliseconds: Int64 = 1000

    /// Reports which members keep the extensions off, if that has changed. Call periodically.
    mutating func reviewExtensions() {
        guard isMember, isInStep, settings.keeperExtensions,
            now.monotonicMilliseconds - roleSince >= Self.exchangeMilliseconds
        else { return }
        storeSupporters()
        let blockers = extensionBlockers
        if exchange(&extensionSupport.loggedBlockers, with: blockers) != blockers {
            context.effects.notices.append(.extensionsBlocked(by: blockers))
        }
    }

    private mutating func storeSupporters() {
        if extensionSupport.updateStored() { context.effects.notices.append(.supportersChanged) }
    }

    private mutating func publishSupporters() {
        updateAnnouncement()
        storeSupporters()
        for link in extensionSupport.audience {
            drive(.answer(.extensions(supporters: extensionSupport.supporters), link))
        }
    }
}

extension Membership {
    fileprivate var memberIDs: [ServerID] {
        (committed.members + (proposed?.members ?? [])).map(\.id)
    }
}
