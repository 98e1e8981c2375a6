import NIOCore

/// Limits a connection's requests in flight to what its link carries in a short time.
///
/// Replies come in request order, so the confirmation of a lock waits for everything that was sent
/// before it. Requests beyond the window stay in the client's queue, where a confirmation can
/// overtake them. The window starts small and grows by each prompt reply, until the link is the limit.
/// Only a reply's delay beyond the link's round trip counts against it. See decision 0033.
struct SendWindow: Sendable {
    /// The traffic of one request or of several. A link can be fast in one direction only, so each
    /// field has its own limit.
    struct Load: Hashable, Sendable {
        var requestBytes = 0
        /// The bytes of the replies whose size the caller has announced.
        var replyBytes = 0
        /// The number of replies that may be large, and whose size is unknown.
        var unsizedReplies = 0

        fileprivate mutating func add(_ other: Load, times factor: Int = 1) {
            requestBytes += factor * other.requestBytes
            replyBytes += factor * other.replyBytes
            unsizedReplies += factor * other.unsizedReplies
        }
    }

    /// The window of an idle connection.
    static let initial = Load(requestBytes: 64 << 10, replyBytes: 64 << 10, unsizedReplies: 1)

    /// A request and its reply of less than this take no noticeable time to transfer.
    static let smallExchangeBytes = 4096
    /// Below this round trip, the limit on unsized replies only doubles. That costs little time there,
    /// while faster growth risks the lock if large replies follow. `RecipeSimulation --pacing` shows both sides.
    private static let expensiveRoundTrip = TimeAmount.milliseconds(50)
    /// Where round trips are expensive, a prompt reply of unknown size admits as many more as would make
    /// this many bytes, up to a limit, since the next may be larger.
    private static let unsizedGrowth = (bytes: 16 << 10, limit: 14)
    /// A reply that has hardly queued widens a full window by this many times its size.
    private static let idleLinkGrowth = 3

    /// The time of the last small exchange on an idle connection, or of any faster one since.
    var roundTrip = TimeAmount.zero
    /// Unlike `roundTrip`, it does not rise when the server pauses.
    private var fastestRoundTrip = TimeAmount.nanoseconds(.max)
    private(set) var lastPromptReply = NIODeadline.distantPast
    private var inFlight = Load()
    /// The load that was answered promptly in the current interval, and in the one before it.
    private var delivered = (current: Load(), previous: Load())
    private var intervalEnd = NIODeadline.distantPast

    /// The announced reply bytes that may be in flight now.
    var replyLimitBytes: Int { limit { $0.replyBytes } }

    /// Whether another request of any size may be sent.
    ///
    /// - Parameters:
    ///   - waitsForUnsized: whether the limit on unsized replies applies to that request.
    ///   - isHolding: whether the session has a lock to confirm. Otherwise only announced replies
    ///     are limited, so that loading a cache cannot delay the grant of a lock.
    func hasRoom(waitsForUnsized: Bool, isHolding: Bool) -> Bool {
        guard inFlight.replyBytes < replyLimitBytes else { return false }
        guard isHolding else { return true }
        return inFlight.requestBytes < limit { $0.requestBytes }
            && (!waitsForUnsized || inFlight.unsizedReplies < limit { $0.unsizedReplies })
    }

    private func limit(_ field: (Load) -> Int) -> Int {
        field(Self.initial) + max(field(delivered.current), field(delivered.previous))
    }

    /// - Parameter allowance: the queueing delay that the window aims to stay below.
    mutating func sent(_ load: Load, at now: NIODeadline, allowance: TimeAmount) {
        advance(to: now, interval: roundTrip + allowance)
        inFlight.add(load)
    }

    /// - Parameters:
    ///   - replyBytes: the reply's real size.
    ///   - isLimiting: whether requests are waiting for room. Only then does the limit on unsized
    ///     replies grow, because earlier small replies say nothing about the next ones.
    mutating func answered(
        _ load: Load, replyBytes: Int, isLimiting: Bool, sentAt: NIODeadline, at now: NIODeadline,
        allowance: TimeAmount
    ) {
        advance(to: now, interval: roundTrip + allowance)
        inFlight.add(load, times: -1)
        roundTrip = min(roundTrip, now - sentAt)
        fastestRoundTrip = min(fastestRoundTrip, now - sentAt)
        let delay = now - sentAt - roundTrip
        guard delay <= allowance else { return }
        lastPromptReply = now
        let bytesGrowth =
            isLimiting && delay < roundTrip && delay * 8 < allowance ? Self.idleLinkGrowth : 1
        let countGrowth =
            fastestRoundTrip < Self.expensiveRoundTrip
            ? 1
            : min(
                1 + Self.unsizedGrowth.bytes / max(1, replyBytes), Self.unsizedGrowth.limit)
        delivered.current.add(
            Load(
                requestBytes: load.requestBytes * bytesGrowth, replyBytes: replyBytes * bytesGrowth,
                unsizedReplies: isLimiting ? load.unsizedReplies * countGrowth : 0))
    }

    private mutating func advance(to now: NIODeadline, interval: TimeAmount) {
        guard now >= intervalEnd else { return }
        delivered = (Load(), now < intervalEnd + interval ? delivered.current : Load())
        intervalEnd = now + interval
    }
}

extension Operation {
    /// Whether the size of the reply depends on the tree.
    var mayHaveLargeReply: Bool {
        switch self {
        case .getData, .getChildren, .getChildren2, .multiRead, .list, .getEphemerals: true
        case .create, .delete, .exists, .setData, .getACL, .setACL, .sync, .multi, .reconfig,
            .checkWatches, .removeWatches, .addWatch, .getAllChildrenNumber, .whoAmI,
            .removeRecursive, .auth, .setWatches, .sasl, .ping, .closeSession:
            false
        }
    }
}
