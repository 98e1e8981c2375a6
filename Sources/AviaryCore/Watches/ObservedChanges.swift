/// Rate-limits the changes reported to the console. Between calls of `renew`, a fixed number of
/// transactions are reported, and the rest are only counted. Otherwise, at a high write rate, the
/// server would spend time on more events than anybody can read.
package struct ObservedChanges: Sendable {
    private static let maximumAtOnce = 1000

    private var budget = maximumAtOnce
    /// The number of transactions whose changes were not reported.
    private var skipped = 0

    package init() {}

    /// Whether to report a transaction's changes. Call once for each transaction.
    mutating func take() -> Bool {
        if budget > 0 { return true }
        skipped += 1
        return false
    }

    mutating func noteReported(_ count: Int) { budget -= count }

    /// Resets the allowance.
    ///
    /// - Returns: how many transactions were left out.
    package mutating func renew() -> Int {
        defer { self = ObservedChanges() }
        return skipped
    }
}
