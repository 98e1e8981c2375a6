/// The node format of a ``DistributedQueue``, which determines the other queue implementations that
/// it is compatible with.
public enum QueueLayout: Sendable {
    /// Nodes named `qn-<number>` that hold the item unframed, as in Curator's
    /// `SimpleDistributedQueue` and the queue recipes that ship with ZooKeeper. kazoo's queue can
    /// consume these items too.
    case simple
    /// Nodes named `queue-<number>` that hold the item in Curator's framing, as in Curator's
    /// `DistributedQueue` or, with priorities, its `DistributedPriorityQueue`.
    case curator

    var prefix: String {
        switch self {
        case .simple: "qn-"
        case .curator: "queue-"
        }
    }

    /// The node name without its sequence number. Names sort by priority, lowest first.
    func name(priority: Int32?) -> String {
        guard let priority else { return prefix }
        let digits = String(UInt32(bitPattern: priority), radix: 16, uppercase: true)
        let padding = String(repeating: "0", count: 8 - digits.count)
        return prefix + (priority < 0 ? "0" : "1") + padding + digits
    }

    func frame(_ items: [[UInt8]]) -> [UInt8] {
        switch self {
        case .simple: return items[0]
        case .curator:
            var data: [UInt8] = [0, 1, 0, 1]
            for item in items {
                let length = UInt32(item.count)
                data.append(1)
                data += [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: length >> $0) }
                data += item
            }
            return data + [2]
        }
    }

    /// Decodes the items in a node's data; Curator may batch several in one node. Returns nil if
    /// the data is malformed.
    func items(in data: [UInt8]) -> [[UInt8]]? {
        guard self == .curator else { return [data] }
        guard data.starts(with: [0, 1, 0, 1]) else { return nil }
        var items: [[UInt8]] = []
        var rest = data.dropFirst(4)
        while rest.first == 1 {
            rest = rest.dropFirst()
            let length = Int(rest.prefix(4).reduce(0) { $0 << 8 | UInt32($1) })
            rest = rest.dropFirst(4)
            guard rest.count >= length else { return nil }
            items.append(Array(rest.prefix(length)))
            rest = rest.dropFirst(length)
        }
        return rest.first == 2 && !items.isEmpty ? items : nil
    }
}
