import AviaryClient
import AviaryRecipes

/// The model of mutual exclusion: how much of a capacity members hold, and the order of their tokens.
final class Holders: @unchecked Sendable {
    private let trial: Trial
    private let capacity: Int
    private var shares: [Int: Int] = [:]
    private var lastToken: Int64 = 0

    init(_ trial: Trial, capacity: Int = 1) {
        self.trial = trial
        self.capacity = capacity
    }

    func hold(_ number: Int, token: Int64? = nil, share: Int = 1) async throws {
        try Task.checkCancellation()
        trial.note("member \(number) holds it")
        // A member that lost its session to an operator may come too late, which is what tokens are for.
        if let token, !trial.deceived.contains(number) {
            trial.expect(token > lastToken, "\(token) holds after \(lastToken)")
            lastToken = token
        }
        shares[number] = share
        defer { shares[number] = nil }
        for _ in 0..<trial.below(4) {
            check()
            // Sometimes for longer than the session timeout.
            try await trial.pause(upTo: trial.below(6) == 0 ? 8000 : 500)
        }
        check()
    }

    private func check() {
        let held = shares.filter { !trial.deceived.contains($0.key) }
        trial.expect(
            held.values.reduce(0, +) <= capacity, "members \(held.keys.sorted()) hold it together")
    }
}
