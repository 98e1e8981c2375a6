package import Zab

/// A fault that the search aims at a step of the protocol. All are of the first tier.
package enum SearchFault: Int, CaseIterable, Sendable {
    /// The event happens later, and so does everything behind it on its link or disk.
    case hold
    case breakLink
    case split
    case crash
    /// A reconfiguration, or an edit of one `zoo.cfg`.
    case changeMembers
    /// A leader transfer, or an orderly stop.
    case handOver
    case loseDisk
}

/// How often each fault of the search has met a member in each stage.
package struct SearchCoverage: Hashable, Sendable {
    private var counts = [Int](
        repeating: 0, count: SearchFault.allCases.count * MemberStage.allCases.count)

    package init() {}

    package subscript(fault: SearchFault, stage: MemberStage) -> Int {
        get { counts[fault.rawValue * MemberStage.allCases.count + stage.rawValue] }
        set { counts[fault.rawValue * MemberStage.allCases.count + stage.rawValue] = newValue }
    }

    package mutating func add(_ other: SearchCoverage) {
        for index in counts.indices { counts[index] += other.counts[index] }
    }

    /// The pairs that no run has reached.
    package var unreached: [(fault: SearchFault, stage: MemberStage)] {
        SearchFault.allCases.flatMap { fault in
            MemberStage.allCases.filter { self[fault, $0] == 0 }.map { (fault, $0) }
        }
    }
}
