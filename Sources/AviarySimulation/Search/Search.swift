import AviaryCore

/// Decides where the faults of a search fall. It knows the protocol only as a stream of steps.
///
/// A run has a few *chains*. The first fault of a chain meets an ensemble that has settled, and the
/// others fall on the steps that follow from it.
struct Search {
    private var random: SeededRandom
    /// This run's faults, each as often as its weight. A run leaves some out, which makes the chains of
    /// the others more likely. Source: Groce et al., "Swarm Testing", ISSTA 2012.
    private let faults: [SearchFault]
    /// The larger this is, the more steps lie between two faults.
    private let spacing: Int
    private var stepCounts: [ProtocolStep.Kind: Int] = [:]
    private(set) var chainsLeft = 6
    private var strikesLeft = 0
    /// When the last fault began, and when all faults so far will have ended.
    private(set) var lastFaultAt: Int64 = 0
    private(set) var faultsEndAt: Int64 = 0
    var coverage = SearchCoverage()

    init(_ knobs: Knobs, seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var faults: [SearchFault] = []
        for fault in SearchFault.allCases {
            let weights =
                switch fault {
                case .hold: [2, 4, 6]
                case .split: [1, 2, 4]
                case .crash: [0, 1, 2]
                case .changeMembers: knobs.reconfigures || knobs.editsLists ? [1, 2, 4] : [0]
                case .loseDisk: knobs.losesDisks ? [1, 2] : [0]
                case .breakLink, .handOver: [0, 0, 1]
                }
            faults += repeatElement(fault, count: weights[random.below(weights.count)])
        }
        self.faults = faults
        spacing = [1, 2, 4][random.below(3)]

        // The bootstrap is an election like any other, and in a growing ensemble the only one of its kind.
        if knobs.grows || random.below(8) == 0 { strikesLeft = 1 + random.below(4) }
        self.random = random
    }

    mutating func beginChain() {
        chainsLeft -= 1
        strikesLeft = 2 + random.below(5)
    }

    /// Whether a fault falls on this step. The rarer its kind has been in this run, the more likely that
    /// is, since votes and ordinary writes would otherwise take nearly all faults.
    mutating func strikes(_ kind: ProtocolStep.Kind) -> Bool {
        stepCounts[kind, default: 0] += 1
        guard strikesLeft > 0, random.below(1 + spacing * stepCounts[kind, default: 0]) == 0 else {
            return false
        }
        strikesLeft -= 1
        return true
    }

    mutating func drawFault() -> SearchFault { faults[random.below(faults.count)] }

    mutating func noteFault(from start: Int64, until end: Int64) {
        lastFaultAt = start
        faultsEndAt = max(faultsEndAt, end)
    }
}
