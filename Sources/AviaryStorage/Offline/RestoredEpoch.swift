package import AviaryCore
import AviaryWire

/// The epoch that a restored tree begins.
///
/// A server refuses clients that have seen a later zxid than its own. The last zxid of the original
/// server is unknown, so the restored tree starts an epoch later than any that the original server
/// could have reached.
package enum RestoredEpoch {
    /// The highest epoch allowed, which leaves half of the range for future elections.
    private static let highest = Int64(Int32.max / 2)

    /// - Parameters:
    ///   - named: an epoch that the operator chose, so that all members get the same epoch; nil
    ///     derives the epoch from the clock.
    ///   - known: the latest epoch found in the files.
    ///   - milliseconds: the current time, since 1970.
    /// - Throws: `failed` if clients may already have seen the epoch `named`.
    package static func choose(
        named: Int64?, after known: Int64, atMilliseconds milliseconds: Int64
    ) throws(StorageError) -> Int64 {
        let epoch =
            named ?? max(Zxid.epochByClock(atMilliseconds: milliseconds, after: known), known + 1)
        if epoch > known && epoch <= highest { return epoch }
        if known >= highest {
            throw StorageError(
                .failed,
                "the epochs here go up to \(known), and there is none left above; --keep-zxid "
                    + "restores without a new one")
        }
        throw StorageError(
            .failed,
            "clients may have seen epoch \(known); name one from \(known + 1) to \(highest), and "
                + "restore every member with it, also those that are restored already")
    }
}

extension DataTree {
    /// Advances the tree to the start of an epoch, as a new leader does before its first
    /// transaction.
    package mutating func beginEpoch(_ epoch: Int64) {
        precondition(epoch > Int64(lastProcessedZxid.epoch), "the new epoch is above the tree's")
        finishLoading(zxid: Zxid(epoch << 32))
    }
}
