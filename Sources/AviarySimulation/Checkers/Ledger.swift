import AviaryWire
import NIOCore

/// Every transaction that was ever logged, each linked to its predecessor.
///
/// A history is identified by its last transaction, a `Place`. Logs, trees, disks and the committed
/// history are all represented that way. A place *holds* another place if the other's history is a
/// prefix of its own.
struct Ledger {
    struct Place: Hashable, Sendable {
        fileprivate let index: Int

        /// Before the first transaction.
        static let start = Place(index: 0)
    }

    struct Entry {
        let zxid: Zxid
        /// The hash of the transaction's bytes.
        let hash: UInt64
        /// The transaction's bytes; nil if no leader has proposed it at this place.
        let proposal: ByteBuffer?
        let previous: Place
        /// The number of transactions in the history that ends with this entry.
        let count: Int
    }

    private var entries = [
        Entry(zxid: .zero, hash: 0, proposal: nil, previous: .start, count: 0)
    ]
    /// Where each transaction was proposed, by the hash of its bytes.
    private var proposed: [UInt64: Place] = [:]

    subscript(place: Place) -> Entry { entries[place.index] }

    func wasProposed(_ hash: UInt64) -> Bool { proposed[hash] != nil }

    func proposedPlace(of bytes: ByteBuffer) -> Place? { proposed[Fingerprint.of(bytes)] }

    mutating func propose(_ zxid: Zxid, _ bytes: ByteBuffer, after previous: Place) {
        let hash = Fingerprint.of(bytes)
        proposed[hash] = add(zxid, hash, bytes, after: previous)
    }

    /// The end of a log after a transaction is appended to it.
    mutating func place(of bytes: ByteBuffer, after previous: Place) -> Place {
        let hash = Fingerprint.of(bytes)
        if let place = proposed[hash], self[place].previous == previous { return place }
        // The zxid follows the session id and the cxid.
        let number = bytes.getInteger(at: bytes.readerIndex + 12, as: Int64.self)
        return add(Zxid(number ?? 0), hash, nil, after: previous)
    }

    /// Imports a history from another ledger.
    ///
    /// - Returns: the end of that history in this ledger.
    mutating func adopt(_ end: Place, of other: Ledger) -> Place {
        var entries: [Entry] = []
        var place = end
        while place != .start {
            entries.append(other[place])
            place = other[place].previous
        }
        for entry in entries.reversed() {
            guard let proposal = entry.proposal else { break }
            // The entry may have been imported before.
            if proposed[entry.hash].map({ self[$0].previous == place }) != true {
                propose(entry.zxid, proposal, after: place)
            }
            place = proposed[entry.hash] ?? .start
        }
        return place
    }

    private mutating func add(
        _ zxid: Zxid, _ hash: UInt64, _ proposal: ByteBuffer?, after previous: Place
    ) -> Place {
        entries.append(
            Entry(
                zxid: zxid, hash: hash, proposal: proposal, previous: previous,
                count: self[previous].count + 1))
        return Place(index: entries.count - 1)
    }

    // MARK: Histories

    /// The longest common prefix of two histories.
    func common(_ one: Place, _ other: Place) -> Place {
        var place = one
        while !holds(other, place) { place = self[place].previous }
        return place
    }

    /// Whether `other` is a prefix of `place`, or equal to it.
    func holds(_ place: Place, _ other: Place) -> Bool {
        var place = place
        while self[place].count > self[other].count { place = self[place].previous }
        return place == other
    }

    /// The first transaction of a history; `start` if there is none.
    func first(of place: Place) -> Place {
        var place = place
        while self[place].count > 1 { place = self[place].previous }
        return place
    }

    /// The prefix of a history up to a zxid.
    func last(of place: Place, upTo zxid: Zxid) -> Place {
        var place = place
        while place != .start, self[place].zxid > zxid { place = self[place].previous }
        return place
    }
}

/// An FNV-1a hash.
enum Fingerprint {
    static func of(_ bytes: ByteBuffer) -> UInt64 {
        var hash: UInt64 = 14_695_981_039_346_656_037
        for byte in bytes.readableBytesView { hash = (hash ^ UInt64(byte)) &* 1_099_511_628_211 }
        return hash
    }
}
