package import NIOCore

/// The servers, in the order they are tried, what came of it, and how long to wait before the next attempt.
///
/// A name may stand for several servers. Then each attempt takes another of its addresses.
package struct HostList: Sendable {
    private struct Target: Sendable {
        /// Nil before the name was looked up, and where nobody looks names up.
        var address: String?
        var isTried = false
        var failure: ConnectionFailure?
    }

    private struct Entry: Sendable {
        let host: Host
        var targets = [Target()]
        /// The target of the last attempt.
        var chosen = 0
    }

    /// How long an attempt may take in the first round, while there are others to try. With the first answer
    /// to a lost packet after a second, the second one still counts.
    private static let shortAttempt = TimeAmount.milliseconds(1500)
    /// So many rounds outlast a server that is just being started.
    private static let hopelessRounds = 3

    private var entries: [Entry]
    private let initial: TimeAmount
    private let maximum: TimeAmount
    private let isShuffled: Bool
    private var index = 0
    /// Attempts in a row that led to no session.
    private var failures = 0
    /// Where a server was found that is better than the current one.
    private var preferred: String?

    package init(
        _ hosts: [Host], _ backoff: Backoff, shuffled: Bool,
        using random: inout SeededGenerator
    ) {
        precondition(!hosts.isEmpty, "there is a server to connect to")
        entries = (shuffled ? hosts.shuffled(using: &random) : hosts).map { Entry(host: $0) }
        isShuffled = shuffled
        initial = TimeAmount(backoff.initial)
        maximum = TimeAmount(backoff.maximum)
    }

    package var count: Int { entries.count }
    package var current: Host { entries[currentIndex].host }

    private var currentIndex: Int { (index + entries.count - 1) % entries.count }
    var targetCount: Int { entries.reduce(0) { $0 + $1.targets.count } }
    /// How often all have been tried in vain.
    private var round: Int { min(failures / targetCount, 20) }

    package mutating func next() -> Host {
        defer { index = (index + 1) % entries.count }
        return entries[index].host
    }

    /// The host that comes so many places after the current one.
    package func other(_ distance: Int) -> Host {
        entries[(currentIndex + distance) % entries.count].host
    }

    /// Makes the host the next to be tried.
    ///
    /// - Parameter address: which of its addresses; nil: any.
    package mutating func prefer(_ host: Host, at address: String?) {
        index = entries.firstIndex { $0.host == host } ?? index
        preferred = address
    }

    /// The current host's name was looked up.
    ///
    /// - Returns: which of its addresses to take now: one that had no turn since all of them had.
    mutating func choose(among addresses: [String], using random: inout SeededGenerator) -> Int {
        precondition(!addresses.isEmpty, "a name that was found has an address")
        var entry = entries[currentIndex]
        entry.targets = addresses.map { address in
            entry.targets.first { $0.address == address } ?? Target(address: address)
        }
        if entry.targets.allSatisfy(\.isTried) {
            for index in entry.targets.indices { entry.targets[index].isTried = false }
        }
        let untried = entry.targets.indices.filter { !entry.targets[$0].isTried }
        let drawn = isShuffled ? untried.randomElement(using: &random) : untried.first
        entry.chosen = addresses.firstIndex { $0 == preferred } ?? drawn ?? 0
        entry.targets[entry.chosen].isTried = true
        preferred = nil
        entries[currentIndex] = entry
        return entry.chosen
    }

    package mutating func succeeded() {
        failures = 0
        for index in entries.indices {
            for target in entries[index].targets.indices {
                entries[index].targets[target].failure = nil
            }
        }
    }

    package mutating func failed(_ failure: ConnectionFailure) {
        failures += 1
        let current = currentIndex
        if failure == .unknownName { entries[current].targets = [Target()] }
        entries[current].chosen = min(
            entries[current].chosen, entries[current].targets.count - 1)
        entries[current].targets[entries[current].chosen].failure = failure
    }

    // MARK: Time

    /// How long the next attempt may take: not long while others are untried, and longer in each round, for
    /// servers that are slow.
    ///
    /// - Parameter whole: how long a session lives without a server.
    func attemptLimit(_ whole: TimeAmount) -> TimeAmount {
        let count = targetCount
        if count == 1 { return whole }
        let share = min(whole.nanoseconds / Int64(count), Self.shortAttempt.nanoseconds)
        return min(whole, .nanoseconds(share << Int64(round)))
    }

    /// None where a name has another address, as localhost has two; else up to the initial pause in the first
    /// round, then from a half to all of what has doubled with every round.
    package func pause(using random: inout SeededGenerator) -> TimeAmount {
        let round = round
        let tried = entries[currentIndex].targets
        let isRefused = failures > 0 && tried.contains { $0.failure == .refused }
        if isRefused, tried.contains(where: { $0.address != nil && !$0.isTried }) { return .zero }
        if round == 0 {
            return .nanoseconds(.random(in: 0...max(initial.nanoseconds, 0), using: &random))
        }
        let doubled = initial.nanoseconds.multipliedReportingOverflow(by: 1 << Int64(round))
        let limit = doubled.overflow ? maximum.nanoseconds : doubled.partialValue
        let span = max(min(limit, maximum.nanoseconds), 0)
        return .nanoseconds(.random(in: span / 2...span, using: &random))
    }

    // MARK: What came of it

    /// Whether no name has an address, or nothing listens there, and that several times in a row.
    var isHopeless: Bool {
        failures >= Self.hopelessRounds * targetCount
            && entries.allSatisfy { $0.targets.allSatisfy { $0.failure?.isFinal ?? false } }
    }

    var knowsNoAddress: Bool {
        entries.allSatisfy { $0.targets.allSatisfy { $0.failure == .unknownName } }
    }

    /// Each server with why it does not serve the session, as far as that is known.
    var report: String {
        entries.flatMap { entry in
            entry.targets.map { target in
                let isOne = entry.targets.count == 1
                let name = isOne ? "\(entry.host)" : "\(entry.host) (\(target.address ?? "?"))"
                let silence = target.isTried ? "has not answered yet" : "was not tried yet"
                return "\(name) \(target.failure?.description ?? silence)"
            }
        }.joined(separator: "; ")
    }
}
