package import AviaryWire

/// `leaderPriority`: which voters should lead. A server that is not listed has priority 0.
package struct LeaderPriorities: Hashable, Sendable, CustomStringConvertible {
    private struct Entry: Hashable {
        let server: ServerID
        let priority: Int32
    }

    /// How long an operator's choice of the leader overrules the priorities, in milliseconds.
    package static let suspension: Int64 = 3_600_000

    /// Sorted by server, and without zeros, so that equal priorities compare equal.
    private var entries: [Entry] = []

    package init() {}

    /// Reads a list such as `1:10,2:10`; nil if it is malformed, or names a server twice.
    package init?(_ text: String) {
        for item in text.split(separator: ",") {
            let sides = item.split(separator: ":", omittingEmptySubsequences: false).map {
                $0.split(whereSeparator: \.isWhitespace)
            }
            guard sides.count == 2, sides.allSatisfy({ $0.count == 1 }),
                let id = Int64(sides[0][0]), id >= 0,
                let priority = Int32(sides[1][0]), priority >= 0, !servers.contains(ServerID(id))
            else { return nil }
            entries.insert(
                Entry(server: ServerID(id), priority: priority),
                at: entries.count { $0.server < ServerID(id) })
        }
        entries.removeAll { $0.priority == 0 }
    }

    package var isEmpty: Bool { entries.isEmpty }
    /// Those with a priority above 0.
    package var servers: [ServerID] { entries.map(\.server) }
    package var description: String {
        entries.map { "\($0.server):\($0.priority)" }.joined(separator: ",")
    }

    package subscript(server: ServerID) -> Int32 {
        entries.first { $0.server == server }?.priority ?? 0
    }

    /// Those of these servers that have the highest priority.
    package func best(of servers: [ServerID]) -> [ServerID] {
        let highest = servers.map { self[$0] }.max()
        return servers.filter { self[$0] == highest }
    }

    /// The same in every process.
    var fingerprint: Int64 { description.utf8.reduce(0) { ($0 ^ Int64($1)) &* 0x100_0000_01b3 } }
}
