/// Chooses a place at random by weight, for example where to run a container.
///
/// The process that assigns work, such as a leader, calls `choose` again when a place is added or
/// removed. Work keeps its current place as long as that place is available.
public struct WeightedPlacement<Place: Hashable & Sendable>: Sendable {
    /// The possible places with their weights. A place of weight 0 is never chosen.
    public var weights: [(place: Place, weight: Int)]

    public init(_ weights: [(place: Place, weight: Int)]) {
        self.weights = weights
    }

    /// - Parameter current: the present place, which is kept if it is still available.
    /// - Returns: nil if no place has a positive weight.
    public func choose(keeping current: Place? = nil) -> Place? {
        var generator = SystemRandomNumberGenerator()
        return choose(keeping: current, using: &generator)
    }

    public func choose(
        keeping current: Place? = nil, using generator: inout some RandomNumberGenerator
    ) -> Place? {
        let eligible = weights.filter { $0.weight > 0 }
        if let current, eligible.contains(where: { $0.place == current }) { return current }
        let total = eligible.reduce(0) { $0 + $1.weight }
        guard total > 0 else { return nil }
        var rest = Int.random(in: 0..<total, using: &generator)
        return eligible.first { entry in
            defer { rest -= entry.weight }
            return rest < entry.weight
        }?.place
    }
}
