/// The epochs in which a server's transactions were proposed.
///
/// An epoch's number alone does not identify its leader: unrelated ensembles use the same numbers,
/// and an ensemble whose disks were rolled back may reuse a number. So each of Aviary's leaders
/// generates a random nonce for its epoch.
package struct Lineage: Hashable, Sendable {
    package struct Epoch: Hashable, Sendable {
        package let number: Int64
        /// The epoch's nonce; 0 if its leader, such as an Apache leader, generated none.
        package let nonce: UInt64
        /// The last transaction of earlier epochs.
        package let base: Zxid

        package init(number: Int64, nonce: UInt64, base: Zxid) {
            self.number = number
            self.nonce = nonce
            self.base = base
        }

        /// The upper half of the nonce of an epoch that `followsLoss`. In the nonce, the mark is stored
        /// and passed on even by members that do not know its meaning.
        private static let lossMark: UInt64 = 0x1055_1055

        /// Whether committed writes may be missing before this epoch (rule 10 of Sources/Zab/protocol.md).
        package var followsLoss: Bool { nonce >> 32 == Self.lossMark }

        /// Turns a random number into a nonce, avoiding 0 and an accidental mark of a loss.
        package static func nonce(_ number: UInt64, followsLoss: Bool = false) -> UInt64 {
            if followsLoss { return lossMark << 32 | number >> 32 }
            return number >> 32 == lossMark ? ~number : max(1, number)
        }
    }

    /// The epochs, in ascending order. If any transactions precede the first listed epoch, their
    /// epochs are unknown.
    package private(set) var epochs: [Epoch] = []

    /// The maximum number of epochs kept: the first epoch and the most recent ones.
    package static let maximumCount = 64

    package init() {}

    /// The latest epoch that follows a possible loss of writes; 0 if there is none.
    package var lossEpoch: Int64 { epochs.last(where: \.followsLoss)?.number ?? 0 }

    /// - Precondition: the epoch is later than all existing ones.
    package mutating func append(_ epoch: Epoch) {
        precondition(epoch.number > (epochs.last?.number ?? -1), "epochs are in ascending order")
        epochs.append(epoch)
        if epochs.count > Self.maximumCount { epochs.remove(at: 1) }
    }

    /// Forgets this epoch and later ones.
    package mutating func removeAll(from number: Int64) {
        epochs.removeAll { $0.number >= number }
    }
}
