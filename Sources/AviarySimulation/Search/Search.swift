import AviaryCore

/// Decides where the faults of a search fall. It knows the protocol only as a stream of steps.
///
/// A run has a few *chains*. The first fault of a chain meets an ensemble that has settled, and each
/// further one, a *strike*, falls on a step that follows from those before it.
struct Search {
    /// A link of a split that still lets some messages through.
    struct FailingLink {
        let sender: Int
        let receiver: Int
        var messagesLeft: Int
        /// When the link is cut even if no further message comes, and when the split ends.
        let deadline: Int64
        let end: Int64
    }

    private var random: SeededRandom
    /// The faults that fall on steps in this run, each as often as its weight. A run leaves some out, which
    /// makes chains of the others more likely. Source: Groce et al., "Swarm Testing", ISSTA 2012.
    private let strikes: [SearchFault]
    /// The faults that make the ensemble take steps: at the start of a chain, and while an event is held.
    private let openers: [SearchFault]
    private let rivals: [SearchFault]
    /// Whether this run has a few long chains, which keep an ensemble from settling, or more short ones.
    private let isStormy: Bool
    private(set) var chainsLeft: Int
    /// The strikes that this chain has had, and the number at which it ends.
    private(set) var strikeCount = 0
    private var strikeLimit = 0
    /// The kinds of step that have occurred since the last fault.
    private var passed: [ProtocolStep.Kind] = []
    /// How many further kinds pass before the next strike, and then the kind that triggers it.
    private var distance = 0
    private var trigger: ProtocolStep.Kind?
    var failingLinks: [FailingLink] = []
    /// When all faults so far will have ended.
    private(set) var faultsEndAt: Int64 = 0
    var coverage = SearchCoverage()

    init(_ knobs: Knobs, seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let possible = SearchFault.allCases.filter { fault in
            (fault != .changeMembers || knobs.reconfigures || knobs.editsLists)
                && (fault != .loseDisk || knobs.losesDisks)
        }
        func draw(_ weights: (SearchFault) -> [Int]) -> [SearchFault] {
            possible.flatMap { fault in
                let choices = weights(fault)
                return repeatElement(fault, count: choices[random.below(choices.count)])
            }
        }

        strikes = draw { fault in
            switch fault {
            case .hold: [4, 12]
            case .split, .crash: [0, 1, 3]
            case .breakLink, .changeMembers, .handOver, .loseDisk: [0, 0, 1]
            }
        }
        openers = draw { fault in
            switch fault {
            case .hold: [0]
            case .crash, .breakLink: [1, 3]
            case .changeMembers, .loseDisk: [1, 2]
            case .split, .handOver: [0, 0, 1]
            }
        }
        rivals = draw { fault in
            switch fault {
            case .hold: [0]
            case .changeMembers: [3, 8]
            case .crash: [1, 2]
            case .breakLink, .loseDisk, .split, .handOver: [0, 0, 1]
            }
        }
        isStormy = random.below(4) == 0
        chainsLeft = isStormy ? 3 : 8
        self.random = random

        // The first election of a growing ensemble is the only one of its kind.
        if knobs.grows || self.random.below(8) == 0 { beginChain() }
    }

    mutating func beginChain() {
        chainsLeft -= 1
        strikeCount = 0
        strikeLimit = isStormy ? 20 : 1 + random.below(5)
        aim()
    }

    /// Most strikes follow closely on the fault before, and some only after an election.
    private mutating func aim() {
        passed.removeAll(keepingCapacity: true)
        trigger = nil
        distance = random.below(random.below(3) == 0 ? 18 : 6)
    }

    /// The fault that falls on a step, if any. The distance between faults is counted in kinds of step,
    /// since votes and ordinary writes would otherwise take nearly all of them.
    mutating func strike(at kind: ProtocolStep.Kind) -> SearchFault? {
        guard strikeCount < strikeLimit else { return nil }
        if !passed.contains(kind) {
            passed.append(kind)
            if kind.isRoutine, random.below(4) > 0 { return nil }
            if distance <= 0 { trigger = kind }
            distance -= 1
        }

        // A step often happens at several members, and the first of them must not always be the victim.
        guard kind == trigger, random.below(4) < (kind == .vote ? 1 : 3) else { return nil }
        strikeCount += 1
        aim()
        return strikes[random.below(strikes.count)]
    }

    mutating func endChain() { if !isStormy { strikeLimit = strikeCount } }

    mutating func drawOpener() -> SearchFault { openers[random.below(openers.count)] }
    mutating func drawRival() -> SearchFault { rivals[random.below(rivals.count)] }

    mutating func noteFault(until end: Int64) { faultsEndAt = max(faultsEndAt, end) }
}
