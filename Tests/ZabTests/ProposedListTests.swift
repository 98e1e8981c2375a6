import AviaryWire
import TestSupport
import Testing

@testable import Zab

/// A new leader's snapshot can cover a reconfiguration that is not committed yet. The snapshot does
/// not show that, so the learner must have stored the proposed list before it.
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
}
