import AviaryCore
import AviaryWire
import Zab

/// The ways in which a search splits the network.
extension Simulator {
    /// Separates two members at once.
    func split(_ member: Int, from other: Int) {
        let (end, breaks) = (drawFaultEnd(isLong: true), !oneIn(3))
        for (one, two) in drawLinks(between: member, and: other) {
            cut(one, two, until: end, isOneWay: false, breaks: breaks)
        }
    }

    /// Separates two members link by link: each still carries a few messages from the side of `sender`.
    /// The members on the other side are then left at different steps.
    func splitGradually(_ receiver: Int, from sender: Int) {
        let end = drawFaultEnd(isLong: true) + knobs.tick
        search?.noteFault(until: end)
        note("the links from \(members[sender].id)'s side begin to fail")

        for (one, two) in drawLinks(between: receiver, and: sender) {
            let link = Search.FailingLink(
                sender: two, receiver: one, messagesLeft: oneIn(4) ? 0 : random.below(5),
                deadline: now + knobs.tick, end: end)
            search?.failingLinks.append(link)
        }
    }

    /// Cuts the failing links that may not carry this step, or whose time is up.
    func cutFailingLinks(before step: ProtocolStep?) {
        guard var links = search?.failingLinks, !links.isEmpty else { return }
        for index in links.indices
        where links[index].sender == step?.sender && links[index].receiver == step?.member {
            if step?.kind.isRoutine == false || oneIn(6) { links[index].messagesLeft -= 1 }
        }

        let hasFailed = { (link: Search.FailingLink) in
            link.messagesLeft < 0 || link.deadline <= self.now
        }
        search?.failingLinks = links.filter { !hasFailed($0) }
        for link in links where hasFailed(link) {
            count(.split, meeting: [link.sender, link.receiver])
            cut(link.sender, link.receiver, until: link.end, isOneWay: false, breaks: false)
        }
    }

    /// The links between two sides, each from the side of `member`. The other members all take one side,
    /// or each a random one, or the side of `other` only if they know what it knows.
    private func drawLinks(between member: Int, and other: Int) -> [(Int, Int)] {
        let isByKnowledge = oneIn(2) && knowledge(of: member) != knowledge(of: other)
        let commonSide: Bool? = oneIn(3) ? nil : !oneIn(4)
        let side = members.indices.filter { index in
            if index == member || index == other { return index == member }
            return isByKnowledge
                ? knowledge(of: index) != knowledge(of: other) : commonSide ?? oneIn(2)
        }
        return side.flatMap { one in members.indices.filter { !side.contains($0) }.map { (one, $0) }
        }
    }

    /// The versions of a member's lists, and the epoch that its log has reached.
    private func knowledge(of member: Int) -> [Zxid] {
        guard let server = members[member].server else { return [] }
        let membership = server.core.membership
        let epoch = Zxid(epoch: Int64(server.core.logSummary.last.epoch))
        return [membership.committed.version, membership.latest.version, epoch]
    }
}
