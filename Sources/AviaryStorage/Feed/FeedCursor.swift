package import AviaryCore
import AviaryText
package import AviaryWire

/// A position in the committed history. It is valid on every member.
package struct FeedCursor: Hashable, Sendable, CustomStringConvertible {
    /// The history id; 0 if the member had none.
    package let history: UInt64
    /// A transaction, or the start of an epoch.
    package let zxid: Zxid
    /// A hash of the tree's digest at `zxid`; 0 if that is unknown. The digest itself is a sum over all
    /// nodes, so two of them would reveal the checksum of a change that the reader may not see.
    private let fingerprint: UInt32

    private static let prefix = Array("c1".utf8)
    private static let digitCount = 40

    init(history: UInt64, zxid: Zxid, digest: UInt64?) {
        self.history = history
        self.zxid = zxid
        fingerprint = digest.map(Self.fingerprint) ?? 0
    }

    /// A later position at which the tree is the same as at `earlier`.
    init(history: UInt64, zxid: Zxid, unchangedSince earlier: FeedCursor) {
        (self.history, self.zxid, fingerprint) = (history, zxid, earlier.fingerprint)
    }

    /// The position of a transaction that directly follows `previous`.
    init(history: UInt64, of entry: LogEntry, after previous: FeedCursor) {
        let zxid = entry.header.zxid
        if entry.header.type == .error {
            self.init(history: history, zxid: zxid, unchangedSince: previous)
        } else {
            self.init(history: history, zxid: zxid, digest: entry.treeDigest)
        }
    }

    /// The position of the source's tree.
    package init(_ source: FeedSource) {
        self.init(history: source.history?.value ?? 0, zxid: source.zxid, digest: source.digest)
    }

    /// Nil unless the text is a whole `description`.
    package init?(_ text: some StringProtocol) { self.init(utf8: Array(text.utf8)) }

    package init?(utf8 text: [UInt8]) {
        let digits = text.dropFirst(Self.prefix.count)
        guard text.starts(with: Self.prefix), digits.count == Self.digitCount,
            let history = Self.number(digits.prefix(16)),
            let zxid = Self.number(digits.dropFirst(16).prefix(16)).flatMap(Int64.init(exactly:)),
            let fingerprint = Self.number(digits.suffix(8))
        else { return nil }
        (self.history, self.zxid, self.fingerprint) = (history, Zxid(zxid), UInt32(fingerprint))
    }

    private static func number(_ digits: ArraySlice<UInt8>) -> UInt64? {
        var value: UInt64 = 0
        for digit in digits {
            switch digit {
            case UInt8(ascii: "0")...UInt8(ascii: "9"):
                value = value << 4 | UInt64(digit - UInt8(ascii: "0"))
            case UInt8(ascii: "a")...UInt8(ascii: "f"):
                value = value << 4 | UInt64(digit - UInt8(ascii: "a") + 10)
            default: return nil
            }
        }
        return value
    }

    package var description: String {
        var text = Self.prefix
        text.reserveCapacity(text.count + Self.digitCount)
        Hexadecimal.append(history, digitCount: 16, to: &text)
        Hexadecimal.append(UInt64(zxid.rawValue), digitCount: 16, to: &text)
        Hexadecimal.append(UInt64(fingerprint), digitCount: 8, to: &text)
        return String(decoding: text, as: UTF8.self)
    }

    /// False only if both digests are known, and differ.
    func agrees(with digest: UInt64?) -> Bool {
        fingerprint == 0 || digest.map { Self.fingerprint($0) == fingerprint } ?? true
    }

    private static func fingerprint(_ digest: UInt64) -> UInt32 {
        var mixed = (digest ^ digest >> 31) &* 0x9e37_79b9_7f4a_7c15
        mixed = (mixed ^ mixed >> 29) &* 0x9e37_79b9_7f4a_7c15
        return max(1, UInt32(mixed >> 32))
    }
}

extension LogEntry {
    /// The tree's digest after this transaction, if its leader recorded one that Aviary understands.
    /// A failed write has none, and leaves the tree as it was.
    var treeDigest: UInt64? {
        digest.flatMap { $0.version == TxnDigest.currentVersion ? $0.treeDigest : nil }
    }
}
