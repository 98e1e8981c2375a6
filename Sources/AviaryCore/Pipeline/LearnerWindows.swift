import AviaryWire
import DequeModule
import Zab

/// Limits the bytes of each learner's writes that the leader has proposed but not committed. Further
/// requests wait here, and the learners take turns.
///
/// The links are still read, because the ACKs that open a window arrive on them. The number of
/// waiting requests is bounded by each learner's own throttle.
struct LearnerWindows: Sendable {
    private struct Window: Sendable {
        let link: LinkID
        var waiting: Deque<LearnerMessage> = []
        var proposed: Deque<(zxid: Zxid, byteCount: Int)> = []
        var byteCount = 0

        mutating func isOpen(limit: Int, committed: Zxid) -> Bool {
            while let first = proposed.first, first.zxid <= committed {
                byteCount -= proposed.removeFirst().byteCount
            }
            return byteCount <= limit
        }
    }

    private let limit: Int
    private var windows: [Window] = []
    private(set) var waitingCount = 0
    /// Whether all windows are closed.
    var isPaused = false

    init(limit: Int) { self.limit = limit }

    /// Whether a learner's next message may be taken now, without overtaking any that wait.
    mutating func isOpen(_ link: LinkID, committed: Zxid) -> Bool {
        let index = index(of: link)
        return !isPaused && windows[index].waiting.isEmpty
            && windows[index].isOpen(limit: limit, committed: committed)
    }

    /// Keeps a message until `next` returns it.
    mutating func postpone(_ message: LearnerMessage, over link: LinkID) {
        let index = index(of: link)
        windows[index].waiting.append(message)
        waitingCount += 1
    }

    /// Counts a request against its learner's window until this zxid is committed.
    mutating func charge(_ byteCount: Int, to link: LinkID, until zxid: Zxid) {
        let index = index(of: link)
        windows[index].proposed.append((zxid, byteCount))
        windows[index].byteCount += byteCount
    }

    /// The next waiting message whose window is open.
    mutating func next(committed: Zxid) -> (message: LearnerMessage, link: LinkID)? {
        if isPaused { return nil }
        for index in windows.indices where !windows[index].waiting.isEmpty {
            guard windows[index].isOpen(limit: limit, committed: committed) else { continue }
            let next = (windows[index].waiting.removeFirst(), windows[index].link)
            waitingCount -= 1
            windows.append(windows.remove(at: index))
            return next
        }
        return nil
    }

    /// Drops the messages of a closed link, as if they had been lost on it.
    mutating func remove(_ link: LinkID) {
        guard let index = windows.firstIndex(where: { $0.link == link }) else { return }
        waitingCount -= windows.remove(at: index).waiting.count
    }

    mutating func removeAll() { self = LearnerWindows(limit: limit) }

    private mutating func index(of link: LinkID) -> Int {
        for index in windows.indices where windows[index].link == link { return index }
        windows.append(Window(link: link))
        return windows.count - 1
    }
}
