import AviaryClient

/// What somebody in line wants, and so what the node is called.
enum Claim: Sendable {
    case mutex
    case write
    case read
    /// As Curator's `LeaderLatch`.
    case latch
    /// One of a semaphore's.
    case lease

    /// Who claims this waits for writers only, and only writers wait for it.
    var isShared: Bool { self == .read }

    /// The names of the nodes, to which the server appends numbers.
    func names(_ layout: LockLayout, _ id: ProtectionID) -> [String] {
        switch layout {
        case .curator: ["_c_\(id)-\(curatorMark)"]
        case .kazoo: ["\(id.hexadecimal)\(kazooMark)"]
        // With its hyphens, since ZooKeeper's lock in C looks for one in every name.
        case .both: ["_c_\(id)-\(curatorMark)", "\(id)\(kazooMark)"]
        }
    }

    private var curatorMark: String {
        switch self {
        case .mutex: "lock-"
        case .write: "__WRIT__"
        case .read: "__READ__"
        case .latch: "latch-"
        case .lease: "lease-"
        }
    }

    private var kazooMark: String { isShared ? "__rlock__" : "__lock__" }
}

/// The name of a node by which somebody holds or waits, whoever wrote it.
struct ContenderName: Hashable, Sendable {
    private enum Kind {
        case mutex
        /// It may leave a reader in its place.
        case writer
        case reader
    }

    let name: String
    let number: Int32
    private let kind: Kind

    var isShared: Bool { kind == .reader }
    /// Whether there is nobody in this place when the node is gone.
    var leavesNobody: Bool { kind != .writer }

    // A mutex of kazoo's has the name of its writers.
    private static let marks: [(String, Kind)] = [
        ("-lock-", .mutex), ("-latch-", .mutex), ("-lease-", .mutex), ("__lock__", .writer),
        ("__WRIT__", .writer), ("__rlock__", .reader), ("__READ__", .reader),
    ]

    /// Nil for a name that no known recipe writes.
    init?(_ name: String) {
        let digits = name.utf8.reversed().prefix { (0x30...0x39).contains($0) }.count
        let start = name.utf8.index(name.endIndex, offsetBy: -digits)
        guard let value = Int64(name[start...]) else { return nil }
        var rest = name[..<start]
        var sign: Int64 = 1
        if Self.kind(rest) == nil, rest.hasSuffix("-") {
            // Past the end of its numbers a server writes them with a sign.
            rest = rest.dropLast()
            sign = -1
        }
        guard let kind = Self.kind(rest), let number = Int32(exactly: sign * value) else {
            return nil
        }
        self.name = name
        self.number = number
        self.kind = kind
    }

    private static func kind(_ name: Substring) -> Kind? {
        if let mark = marks.first(where: { name.hasSuffix($0.0) }) { return mark.1 }
        // ZooKeeper's own locks: x-<session>-.
        return name.hasPrefix("x-") && name.hasSuffix("-") && name.utf8.count > 3 ? .mutex : nil
    }
}

extension ContenderName: Comparable {
    /// The order in line. Two have one number only where somebody chose a name by hand; then all that
    /// matters is that everybody sees the same order.
    static func < (left: Self, right: Self) -> Bool {
        (left.number, left.name) < (right.number, right.name)
    }
}
