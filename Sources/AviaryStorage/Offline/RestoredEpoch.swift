package import AviaryCore
import AviaryWire

/// The epoch that a restored tree begins.
///
/// A server turns away clients that have seen a later zxid than it has. Nobody knows how far the server
/// had come whose data is restored, so its history ends here, and another one begins that is later than
/// anything it can have come to.
package enum RestoredEpoch {
    /// So many elections are left to whoever goes on from here.
    private static let highest = Int64(Int32.max / 2)

    /// - Parameters:
    ///   - named: by the operator, to have the same on all members; nil if it follows from the clock.
    ///   - known: the latest epoch that was, as far as files show.
    ///   - milliseconds: the time, since 1970 began.
    /// - Throws: `failed` if clients may have seen the epoch that was named.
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
    /// Ends the tree with the beginning of an epoch, as a leader's does before its first transaction.
    package mutating func beginEpoch(_ epoch: Int64) {
        precondition(epoch > Int64(lastProcessedZxid.epoch), "the epoch is a later one")
        finishLoading(zxid: Zxid(epoch << 32))
    }
}
