/// Limits the handshake rate, so that a reconnect storm cannot overwhelm a server: a token bucket,
/// preceded by random drops whose probability rises while the bucket is empty (BLUE).
///
/// Source: BlueThrottle, ZooKeeper 3.9.5. Names and defaults are those of `connection_throttle_*`.
package struct ConnectionThrottleSettings: Hashable, Sendable {
    /// How many tokens the bucket holds; 0 disables the throttle.
    package var tokens = 0
    package var fillTimeMilliseconds = 1
    package var fillCount = 1
    /// The interval between changes of the drop probability; -1 disables random drops.
    package var freezeTimeMilliseconds = -1
    package var dropIncrease = 0.02
    package var dropDecrease = 0.002
    /// The probability falls while at most this fraction of the tokens is in use.
    package var decreaseRatio = 0.0
    /// Whether handshakes cost different numbers of tokens. If so, `tokens` counts global sessions.
    package var isWeighted = false
    package var globalSessionWeight = 3
    package var renewSessionWeight = 2
    package var localSessionWeight = 1

    package init() {}
}

struct ConnectionThrottle: Sendable {
    enum Handshake {
        case global
        case local
        case renewal
    }

    private let settings: ConnectionThrottleSettings
    private let capacity: Int
    private var tokens: Int
    private var filledAt: Int64
    private var changedAt: Int64
    private var random: SeededRandom
    /// The probability of dropping a handshake, from 0 to 1.
    private(set) var dropProbability = 0.0

    /// Tokens that are missing from the bucket.
    var deficit: Int { capacity - tokens }

    init(_ settings: ConnectionThrottleSettings, seed: UInt64, at now: Now) {
        self.settings = settings
        capacity = settings.tokens * settings.weight(of: .global)
        tokens = capacity
        filledAt = now.monotonicMilliseconds
        changedAt = now.monotonicMilliseconds
        random = SeededRandom(seed: seed)
    }

    /// Whether a handshake is admitted. If so, consumes its tokens.
    mutating func admits(_ handshake: Handshake, at now: Now) -> Bool {
        if settings.tokens == 0 { return true }
        fill(at: now.monotonicMilliseconds)
        if settings.freezeTimeMilliseconds != -1 {
            changeProbability(at: now.monotonicMilliseconds)
            if random.fraction() < dropProbability { return false }
        }
        let need = settings.weight(of: handshake)
        guard tokens >= need else { return false }
        tokens -= need
        return true
    }

    private mutating func fill(at now: Int64) {
        let passed = now - filledAt
        guard passed > Int64(settings.fillTimeMilliseconds) else { return }
        let filled =
            Double(passed) * Double(settings.fillCount * settings.weight(of: .global))
            / Double(max(1, settings.fillTimeMilliseconds))
        tokens = min(capacity, tokens + Int(min(filled, Double(capacity))))
        filledAt = now
    }

    private mutating func changeProbability(at now: Int64) {
        guard now - changedAt > Int64(settings.freezeTimeMilliseconds) else { return }
        changedAt = now
        let isLittleUsed =
            deficit <= Int((Double(capacity) * settings.decreaseRatio).rounded())
        if tokens == 0 {
            dropProbability = min(1, dropProbability + settings.dropIncrease)
        } else if isLittleUsed {
            dropProbability = max(0, dropProbability - settings.dropDecrease)
        }
    }
}

extension ConnectionThrottleSettings {
    fileprivate func weight(of handshake: ConnectionThrottle.Handshake) -> Int {
        if !isWeighted { return 1 }
        switch handshake {
        case .global: return globalSessionWeight
        case .local: return localSessionWeight
        case .renewal: return renewSessionWeight
        }
    }
}
