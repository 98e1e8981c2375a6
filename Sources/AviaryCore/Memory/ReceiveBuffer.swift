/// The size of one socket's receive buffer, and whether its client could use a larger one.
///
/// TCP sends at most one buffer's window in each round trip. Only a `ReceiveBudget` changes the size.
package struct ReceiveBuffer: Sendable {
    /// When a buffer may have to shrink again. TCP cannot withdraw a window, so the kernel then drops
    /// whatever arrives faster than the server reads it.
    enum Kind: Sendable {
        /// Never. On loopback, segments grow with the window, and would not fit a smaller one again.
        case local
        /// Only if the memory is needed for something else.
        case remote
        /// Also to make way for others. A distant client starts slowly after a pause, so its buffer keeps
        /// pace, and a long upload gains more from its turn than a retransmission costs.
        case distantUploader
    }

    /// How often a driver calls `ReceiveBudget.review` for a buffer that `isBorrowed`.
    package static let reviewMilliseconds: Int64 = 2000
    /// The size with which Linux begins. It is all that a local client gets.
    package static let usualBytes = 128 << 10
    private static let localMicroseconds = 250
    private static let distantMicroseconds: Int64 = 20_000
    /// An upload brings this much, without a pause of that many round trips.
    private static let upload = (byteCount: 256 << 10, pausedRounds: Int64(4))
    /// A server seldom returns to a socket sooner, however short the round trip is.
    private static let shortestRoundMicroseconds = 1000

    private(set) var kind: Kind
    /// The size with which the socket was accepted.
    let floorBytes: Int
    package private(set) var byteCount: Int
    private var maximumBytes: Int
    private let roundMicroseconds: Int64
    /// What has been read in the current round trip.
    private var round = (endsAt: Int64.min, byteCount: 0, isRefused: false)
    private var uploadedBytes = 0
    private var unreviewedBytes = 0

    package init(byteCount: Int, roundTripMicroseconds trip: Int) {
        (floorBytes, self.byteCount) = (byteCount, byteCount)
        kind = trip <= Self.localMicroseconds ? .local : .remote
        roundMicroseconds = Int64(max(trip, Self.shortestRoundMicroseconds))

        // That allows about 400 MB a second at any distance, which is more than a server takes.
        maximumBytes = max(Self.usualBytes, Self.usualBytes * trip / Self.localMicroseconds)
    }

    /// Whether it may have to shrink again.
    package var isBorrowed: Bool { kind != .local && byteCount > floorBytes }

    /// Small steps cost a local client nothing, while each costs the others a round trip.
    var nextBytes: Int {
        min(maximumBytes, max(2 * byteCount, kind == .local ? 0 : Self.usualBytes))
    }

    /// The kernel's overhead takes up to three quarters of a buffer, so a window is no less than this.
    private var smallestWindowBytes: Int { byteCount / 4 }

    /// - Parameter time: monotonic microseconds.
    /// - Returns: whether the buffer may be holding its client back, and should ask to grow.
    package mutating func noteRead(_ count: Int, at time: Int64) -> Bool {
        if time - Self.upload.pausedRounds * roundMicroseconds >= round.endsAt { uploadedBytes = 0 }
        uploadedBytes += count
        if uploadedBytes >= Self.upload.byteCount, roundMicroseconds >= Self.distantMicroseconds {
            kind = .distantUploader
        }

        if time >= round.endsAt { round = (time + roundMicroseconds, 0, false) }
        round.byteCount += count
        unreviewedBytes += count
        return round.byteCount >= smallestWindowBytes && byteCount < maximumBytes
            && !round.isRefused
    }

    /// - Returns: whether less than a window was read since the last call.
    mutating func takeIdleness() -> Bool {
        defer { unreviewedBytes = 0 }
        return unreviewedBytes < smallestWindowBytes
    }

    /// It asks again in the next round trip.
    mutating func noteRefusal() { round.isRefused = true }

    /// - Parameter actualBytes: what the kernel has made of `wantedBytes`.
    mutating func noteResize(to actualBytes: Int, of wantedBytes: Int) {
        // Short of that, the kernel has reached a limit of its own, or has rounded the last step down.
        if wantedBytes > byteCount,
            actualBytes < byteCount + byteCount / 4 || wantedBytes == maximumBytes
        {
            maximumBytes = actualBytes
        }
        byteCount = actualBytes
    }
}
