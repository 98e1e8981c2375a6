/// The epochs that a server's transactions come from.
///
/// An epoch's number alone does not identify its leader: unrelated ensembles use the same numbers,
/// and so may one whose disks were rolled back. So each of Aviary's leaders generates a random
/// nonce for its epoch.
package struct Lineage: Hashable, Sendable {
    package struct Epoch: Hashable, Sendable {
        package let number: Int64
        /// 0 if its leader generates none, like Apache's.
        package let nonce: UInt64
        /// The last transaction of earlier epochs.
        package let base: Zxid

        package init(number: Int64, nonce: UInt64, base: Zxid) {
            self.number = number
            self.nonce = nonce
            self.base = base
        }

        /// Makes a nonce of a random number. It avoids 0, and a prefix by which earlier releases flag an epoch.
        package static func nonce(_ number: UInt64) -> UInt64 {
            number >> 48 == 0xd0b7 ? ~number : max(1, number)
        }
    }

    /// In ascending order. Earlier epochs are unknown, unless the first has no transactions before
    /// it.
    package private(set) var epochs: [Epoch] = []

    /// The first epoch and the latest ones are kept.
    package static let maximumCount = 64

    package init() {}

    /// - Precondition: the epoch is later than all existing ones.
    package mutating func append(_ epoch: Epoch) {
        precondition(epoch.number > (epochs.last?.number ?? -1), "epochs come in their order")
        epochs.append(epoch)
        if epochs.count > Self.maximumCount { epochs.remove(at: 1) }
    }

    /// Forgets this epoch and later ones.
    package mutating func removeAll(from number: Int64) {
        epochs.removeAll { $0.number >= number }
    }
}
