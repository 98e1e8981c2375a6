import AviaryWire
import DequeModule
import NIOCore

/// The links between the nodes, which are numbered members first, then clients.
struct Network {
    /// For each ordered pair of nodes, the time until which packets are blocked.
    private var cuts: [[Int64]]
    /// The paths between the members' election ports.
    private var elections: [[ElectionPath]]

    /// The election path in one direction between two members.
    struct ElectionPath {
        var isUp = false
        var isDialing = false
        /// The vote that has not been sent yet; a newer one replaces it.
        var waiting: ByteBuffer?
        var underway: Deque<ByteBuffer> = []
        var lastArrival: Int64 = 0
        /// The number of scheduled arrivals that belong to a closed connection.
        var lost = 0
        /// When a vote was first held up by a partition.
        var stuckSince: Int64?
    }

    init(nodes: Int, members: Int) {
        cuts = Array(repeating: Array(repeating: 0, count: nodes), count: nodes)
        elections = Array(
            repeating: Array(repeating: ElectionPath(), count: members), count: members)
    }

    func isCut(from: Int, to: Int, at time: Int64) -> Bool { cuts[from][to] > time }

    func cutEnd(from: Int, to: Int) -> Int64 { cuts[from][to] }

    /// The time at which a TCP segment is delivered after a partition. TCP retransmits after 200
    /// ms, and then with exponential backoff.
    static func retransmission(ofSegmentSentAt sent: Int64, after cutEnd: Int64) -> Int64 {
        var (time, pause) = (sent, 200_000 as Int64)
        while time < cutEnd { (time, pause) = (time + pause, pause * 2) }
        return time
    }

    mutating func cut(from: Int, to: Int, until end: Int64) {
        cuts[from][to] = max(cuts[from][to], end)
    }

    subscript(from: Int, to: Int) -> ElectionPath {
        get { elections[from][to] }
        _modify { yield &elections[from][to] }
    }
}
