import AviaryWire
import TestSupport
import Testing

@testable import Zab

/// A snapshot can cover a reconfiguration that its learner has not heard of, so the learner must store
/// that list first. A committed one is in the snapshot, and a new leader announces a proposed one.
@Suite(.unit)
struct ProposedListTests {
    private let proposed = EnsembleConfiguration(voters: servers(1, 2, 3, 4), version: zxid(5, 8))

    @Test func `a new leader sends its proposed list with its epoch`() {
        var bench = PeerBench(3, with: .complete(upTo: zxid(5, 9))) {
            ($0.mayReconfigure, $0.proposedEnsemble) = (true, proposed)
        }
        bench.win(as: 3, with: [1: .complete(), 2: .complete()])
        bench.introduce(1, .complete())
        bench.introduce(2, .complete())

        let lists: [ByteString?] = bench.ordered.flatMap { effect -> [ByteString?] in
            guard case .sendToLearner(.leaderInfo(_, _, let summary), _) = effect else { return [] }
            return [summary?.proposedConfiguration]
        }
        #expect(lists == [proposed.text, proposed.text])
    }

    @Test(arguments: [(zxid(5, 9), true), (zxid(5, 8), true), (zxid(5, 7), false)])
    func `a learner stores the proposed list before a snapshot that covers it`(
        snapshot: Zxid, isCovered: Bool
    ) {
        var bench = PeerBench(1) { $0.mayReconfigure = true }
        bench.elect(3, with: 3, epoch: 5)
        bench.step(.leaderConnected(LinkID(1)))
        var summary = LogSummary.complete(upTo: zxid(5, 9)).sent()
        summary.proposedConfiguration = proposed.text
        _ = bench.fromLeader(.leaderInfo(zxid(6, 0), protocolVersion: 0x1_0000, summary: summary))
        bench.step(.epochsSaved)
        _ = bench.fromLeader(.snap(snapshot))
        bench.step(.snapshotReceived(snapshot, LinkID(1)))

        let stored: QuorumPeer.Effect = .configured(bench.peer.membership)
        let writes = bench.ordered.filter { $0 == stored || $0 == .installSnapshot(snapshot) }
        #expect(bench.peer.membership.proposed == (isCovered ? proposed : nil))
        #expect(writes == (isCovered ? [stored] : []) + [.installSnapshot(snapshot)])
    }

    /// Server 1 of three, once it has received a snapshot with this list from the leader of epoch 6.
    ///
    /// - Parameter summary: nil if the leader runs Apache.
    private func installing(
        _ list: EnsembleConfiguration, at snapshot: Zxid, from summary: LogSummary?,
        mayReconfigure: Bool = true
    ) -> PeerBench {
        var bench = PeerBench(1) { $0.mayReconfigure = mayReconfigure }
        bench.elect(3, with: 3, epoch: 5)
        bench.step(.leaderConnected(LinkID(1)))
        _ = bench.fromLeader(.leaderInfo(zxid(6, 0), protocolVersion: 0x1_0000, summary: summary))
        bench.step(.epochsSaved)
        _ = bench.fromLeader(.snap(snapshot))
        bench.step(.snapshotReceived(snapshot, LinkID(1), members: list.text))
        return bench
    }

    @Test(arguments: [false, true])
    func `a learner stores a list that was committed after LEADERINFO before the snapshot`(
        isApache: Bool
    ) {
        let list = EnsembleConfiguration(voters: servers(1, 3, 4), version: zxid(6, 4))
        let summary = isApache ? nil : LogSummary.complete(upTo: zxid(6, 3)).sent()
        let bench = installing(list, at: zxid(6, 5), from: summary)

        let stored: QuorumPeer.Effect = .configured(bench.peer.membership)
        #expect(bench.peer.membership.committed == list)
        #expect(
            bench.ordered.filter { $0 == stored || $0 == .installSnapshot(zxid(6, 5)) }
                == [stored, .installSnapshot(zxid(6, 5))])
    }

    @Test(arguments: [false, true])
    func `the list in a new leader's snapshot is only proposed, unless it is known to be more`(
        isApache: Bool
    ) {
        let summary = isApache ? nil : LogSummary.complete(upTo: zxid(5, 9)).sent()
        let bench = installing(proposed, at: zxid(5, 9), from: summary)
        #expect(bench.peer.membership.committed.voters == servers(1, 2, 3))
        #expect(bench.peer.membership.proposed == proposed)
    }

    @Test func `a learner that has missed two changes gets both lists`() {
        let committed = EnsembleConfiguration(voters: servers(3, 4, 5), version: zxid(5, 6))
        var summary = LogSummary.complete(upTo: zxid(5, 9)).sent()
        summary.proposedConfiguration = proposed.text
        let bench = installing(committed, at: zxid(5, 9), from: summary)

        #expect(bench.peer.membership.committed == committed)
        #expect(bench.peer.membership.proposed == proposed)
    }

    @Test func `the list of the ensemble that an Apache leader was restored from is ignored`() {
        let foreign = EnsembleConfiguration(voters: servers(7, 8, 9), version: zxid(5, 8))
        let bench = installing(foreign, at: zxid(5, 9), from: nil)
        #expect(bench.peer.membership.latest.voters == servers(1, 2, 3))
    }

    @Test func `without reconfigEnabled a snapshot changes no voter`() {
        let list = EnsembleConfiguration(voters: servers(1, 3, 4), version: zxid(6, 4))
        let bench = installing(list, at: zxid(6, 5), from: nil, mayReconfigure: false)
        #expect(bench.peer.membership.latest.voters == servers(1, 2, 3))
    }
}
