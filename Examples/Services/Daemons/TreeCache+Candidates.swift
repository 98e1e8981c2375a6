public import AviaryClient
public import AviaryRecipes

extension TreeCache {
    /// The ids of an election's candidates, the leader's first.
    public func candidates(at election: Path) -> [String] {
        children(of: election).sorted { $0.stat.czxid < $1.stat.czxid }.map(\.text)
    }
}
