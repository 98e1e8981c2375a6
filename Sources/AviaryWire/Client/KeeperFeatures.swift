/// The extensions of ClickHouse Keeper that a server announces.
///
/// On the wire, Keeper's flag n is the bit `0x80 >> (n % 8)` of byte `n / 8`.
package struct KeeperFeatures: OptionSet, Hashable, Sendable {
    package let rawValue: UInt16

    package init(rawValue: UInt16) {
        self.rawValue = rawValue
    }

    private init(flag: Int) {
        rawValue = 0x8000 >> flag
    }

    package static let filteredList = Self(flag: 0)
    package static let multiRead = Self(flag: 1)
    package static let checkNotExists = Self(flag: 2)
    package static let createIfNotExists = Self(flag: 3)
    package static let removeRecursive = Self(flag: 4)
    package static let multiWatches = Self(flag: 5)
    package static let checkStat = Self(flag: 6)
    package static let tryRemove = Self(flag: 9)
    package static let listWithStatAndData = Self(flag: 10)

    /// The features that each add an op code.
    package static let requests: Self = [
        .filteredList, .checkNotExists, .createIfNotExists, .removeRecursive, .checkStat,
        .tryRemove, .listWithStatAndData,
    ]

    /// A client reads the flags with a getData of this path. The node is not in the tree.
    package static let path: Path = "/keeper/feature_flags"

    /// Decodes the flags. Flags numbered 16 or higher are ignored.
    package init(bytes: [UInt8]) {
        rawValue = UInt16(bytes.first ?? 0) << 8 | UInt16(bytes.dropFirst().first ?? 0)
    }

    package var bytes: [UInt8] { [UInt8(rawValue >> 8), UInt8(rawValue & 0xff)] }
}
