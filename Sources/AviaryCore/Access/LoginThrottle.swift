package import AviaryWire

/// An attempt to authenticate, on any port.
package struct LoginAttempt: Hashable, Sendable {
    package let scheme: ByteString
    /// The user name. It is empty for all unknown users, so that an attacker cannot fill the
    /// throttle's table by trying made-up names.
    package let user: ByteString
    package let remote: RemoteAddress
    /// A hash of the credential and the address, under the process's secret key. With the address
    /// in it, nobody can find out which passwords other hosts have tried.
    let fingerprint: Int?

    /// - Parameter credential: the user's name with the password, or their digest. Nil if the server
    ///   cannot recognize a repetition, as in DIGEST-MD5.
    package init(
        scheme: ByteString, user: ByteString = "", credential: ByteString? = nil,
        from remote: RemoteAddress
    ) {
        fingerprint = credential.map { [scheme.bytes, remote.host.bytes, $0.bytes].hashValue }
        self.scheme = scheme
        self.user = user
        self.remote = remote
    }
}

/// Limits how fast one address can guess one user's password. Only failures count, and a
/// repeated password counts once.
package struct LoginThrottle: Sendable {
    private struct Key: Hashable {
        let host: ByteString
        let user: ByteString
    }

    /// Failures allowed before throttling starts.
    package static let burst: Int64 = 20
    /// One more attempt is allowed this often.
    static let intervalMilliseconds: Int64 = 250
    /// The maximum number of tracked (address, user) pairs. Once the table is full, all untracked
    /// addresses share one allowance of attempts per user.
    private static let maximumKeys = 10_000
    /// The number of wrong passwords in each of the two generations that are remembered.
    static let generationSize = 10_000

    /// The time at which each key regains its full allowance of attempts.
    private var paidAt: [Key: Int64] = [:]
    private var sweptAt = Int64.min / 2
    /// The fingerprints of the failures that were charged. When `charged` is full, it replaces
    /// `chargedEarlier`.
    private var charged: Set<Int> = []
    private var chargedEarlier: Set<Int> = []

    /// Whether an attempt may have its verdict. A throttled attempt leaves no trace, so repeating it
    /// reveals nothing either.
    mutating func admit(_ attempt: LoginAttempt, isCorrect: Bool, at now: Int64) -> Bool {
        let isRepeated =
            attempt.fingerprint.map { charged.contains($0) || chargedEarlier.contains($0) } ?? false
        if !isRepeated, isThrottled(attempt, at: now) { return false }
        if isCorrect { return true }
        if !isRepeated { addFailure(attempt, at: now) }
        if let fingerprint = attempt.fingerprint { charged.insert(fingerprint) }
        if charged.count == Self.generationSize { chargedEarlier = exchange(&charged, with: []) }
        return true
    }

    func isThrottled(_ attempt: LoginAttempt, at now: Int64) -> Bool {
        (paidAt[key(attempt)] ?? now) - now > (Self.burst - 1) * Self.intervalMilliseconds
    }

    mutating func addFailure(_ attempt: LoginAttempt, at now: Int64) {
        if now - sweptAt > Self.burst * Self.intervalMilliseconds {
            paidAt = paidAt.filter { $0.value > now }
            sweptAt = now
        }
        let key = key(attempt)
        paidAt[key] = max(now, paidAt[key] ?? now) + Self.intervalMilliseconds
    }

    private func key(_ attempt: LoginAttempt) -> Key {
        let own = Key(host: attempt.remote.host, user: attempt.user)
        let fits = paidAt.count < Self.maximumKeys || paidAt[own] != nil
        return fits ? own : Key(host: "", user: attempt.user)
    }
}

extension Identity {
    /// The user name of a `digest` identity, without the hash; nil for other schemes.
    package var digestUser: ByteString? {
        scheme == "digest" ? ByteString(Array(id.bytes.prefix { $0 != UInt8(ascii: ":") })) : nil
    }
}
