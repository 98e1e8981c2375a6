public import AviaryClient
public import AviaryRecipes

extension TreeCache {
    /// The ids of an election's candidates, the leader's first.
    public func candidates(at election: Path) -> [String] {
        let hidden = unreadable.filter { $0.parent == election }.map { ($0, "(unreadable)") }
        // By the sequence number that ends each name.
        return (children(of: election).map { ($0.path, $0.text) } + hidden)
            .sorted { $0.0.lastComponent.suffix(10) < $1.0.lastComponent.suffix(10) }.map(\.1)
    }
}
