import AviaryClient

/// The kind of access that a contender requests, which determines its node's name.
enum Claim: Sendable {
    case mutex
    case write
    case read
    /// Leadership, with the node name that Curator's `LeaderLatch` uses.
    case latch
    /// A semaphore lease.
    case lease

    /// Whether the claim conflicts only with writers.
    var isShared: Bool { self == .read }

    /// The node name prefixes, to which the server appends sequence numbers.
    func names(_ layout: LockLayout, _ id: ProtectionID) -> [String] {
        switch layout {
        case .curator: ["_c_\(id)-\(curatorMark)"]
        case .kazoo: ["\(id.hexadecimal)\(kazooMark)"]
        // Use the hyphenated id, because ZooKeeper's C lock expects a hyphen in every name.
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

/// The parsed name of a holder's or waiter's node, from any supported client.
struct ContenderName: Hashable, Sendable {
    private enum Kind {
        case mutex
        /// A writer may downgrade, which leaves a reader's node with the same sequence number.
        case writer
        case reader
    }

    let name: String
    let number: Int32
    private let kind: Kind

    var isShared: Bool { kind == .reader }
    /// Whether deleting the node always vacates its position in the queue. False for a writer,
    /// which may have left a reader's node in that position by downgrading.
    var leavesNobody: Bool { kind != .writer }

    // kazoo uses `__lock__` for both mutexes and writers, so that name counts as a writer.
    private static let marks: [(String, Kind)] = [
        ("-lock-", .mutex), ("-latch-", .mutex), ("-lease-", .mutex), ("__lock__", .writer),
        ("__WRIT__", .writer), ("__rlock__", .reader), ("__READ__", .reader),
    ]

    /// Parses a node name. Returns nil if no known recipe writes such a name.
    init?(_ name: String) {
        let digits = name.utf8.reversed().prefix { (0x30...0x39).contains($0) }.count
        let start = name.utf8.index(name.endIndex, offsetBy: -digits)
        guard let value = Int64(name[start...]) else { return nil }
        var rest = name[..<start]
        var sign: Int64 = 1
        if Self.kind(rest) == nil, rest.hasSuffix("-") {
            // Sequence numbers turn negative when the server's counter overflows.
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
        // The lock recipes that ship with ZooKeeper use the prefix `x-<session>-`.
        return name.hasPrefix("x-") && name.hasSuffix("-") && name.utf8.count > 3 ? .mutex : nil
    }
}

extension ContenderName: Comparable {
    /// Queue order. Numbers tie only for names that the server did not number; the name breaks the
    /// tie so that all clients agree.
    static func < (left: Self, right: Self) -> Bool {
        (left.number, left.name) < (right.number, right.name)
    }
}
