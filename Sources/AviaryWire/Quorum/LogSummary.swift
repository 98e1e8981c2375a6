import NIOCore

/// The epochs that a server's transactions come from.
///
/// Epoch numbers alone do not identify a history: servers that lost their disks count them from the
/// beginning again. So each leader of ours draws a nonce for its epoch.
package struct Lineage: Hashable, Sendable {
    package struct Epoch: Hashable, Sendable {
        package let number: Int64
        /// 0 if its leader draws none, as Apache's.
        package let nonce: UInt64
        /// The last transaction of earlier epochs.
        package let base: Zxid

        package init(number: Int64, nonce: UInt64, base: Zxid) {
            self.number = number
            self.nonce = nonce
            self.base = base
        }

        /// What the nonce of an epoch begins with that began in doubt.
        private static let doubt: UInt64 = 0xd0b7

        /// Makes a nonce of a drawn number.
        package static func nonce(_ number: UInt64, inDoubt: Bool = false) -> UInt64 {
            if inDoubt { return doubt << 48 | number >> 16 }
            return number >> 48 == doubt ? ~number : max(1, number)
        }

        /// Whether it needed a voter that has no data: somebody else may then have transactions which
        /// were committed, and are not in this history.
        package var beganInDoubt: Bool { nonce >> 48 == Self.doubt }
    }

    /// In ascending order. What came before the first is known only if nothing did.
    package private(set) var epochs: [Epoch] = []

    /// The first one tells histories apart for good, and the last ones where they part. Those between
    /// are forgotten.
    package static let maximumCount = 64
    fileprivate static let longestOnTheWire = 64

    /// Whether epochs between the first and the second may have been forgotten.
    package var hasGap: Bool { epochs.count == Self.maximumCount }

    package init() {}

    /// - Precondition: no epoch is as late.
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

/// What a server has, as it tells others of its ensemble.
///
/// ZooKeeper has nothing like it, and does not read it: it stands behind the fields that ZooKeeper
/// knows of a record.
package struct LogSummary: Hashable, Sendable {
    package var lineage: Lineage
    /// The end of the log.
    package var last: Zxid
    /// Everything up to here is known to be committed.
    package var committed: Zxid
    /// The sender's `leaderTimeout` in milliseconds. By announcing it, a server promises to stop leading that
    /// soon after it loses its quorum, and that it understands Aviary's own packets. Nil from earlier releases.
    package var leaderTimeout: Int64?

    package init(lineage: Lineage = Lineage(), last: Zxid, committed: Zxid) {
        self.lineage = lineage
        self.last = last
        self.committed = committed
    }
}

// MARK: - On the wire

extension LogSummary {
    /// Tells it from what a later version of ZooKeeper may put in this place.
    private static let magic: Int64 = 0x4156_5041_5354_3031

    /// Nil if the record ends here, or goes on with something else.
    init?(following reader: inout JuteReader) throws(WireError) {
        guard reader.remaining >= 8, try reader.readLong() == Self.magic else { return nil }
        last = Zxid(try reader.readLong())
        committed = Zxid(try reader.readLong())
        lineage = Lineage()
        let count = try reader.readInt()
        guard count >= 0, count <= Lineage.longestOnTheWire else { throw .lengthOutOfBounds(count) }
        for _ in 0..<count {
            let epoch = Lineage.Epoch(
                number: try reader.readLong(),
                nonce: UInt64(bitPattern: try reader.readLong()),
                base: Zxid(try reader.readLong()))
            guard epoch.number > (lineage.epochs.last?.number ?? -1) else {
                throw .lengthOutOfBounds(Int32(truncatingIfNeeded: epoch.number))
            }
            lineage.append(epoch)
        }
        guard reader.remaining >= 4 else { return }
        let timeout = try reader.readInt()
        guard timeout > 0 else { throw .lengthOutOfBounds(timeout) }
        leaderTimeout = Int64(timeout)
    }

    func write(to buffer: inout ByteBuffer) {
        buffer.writeMultipleIntegers(Self.magic, last.rawValue, committed.rawValue)
        buffer.writeInteger(Int32(lineage.epochs.count))
        for epoch in lineage.epochs {
            buffer.writeMultipleIntegers(epoch.number, epoch.nonce, epoch.base.rawValue)
        }
        if let leaderTimeout { buffer.writeInteger(Int32(clamping: leaderTimeout)) }
    }
}
