import AviaryWire

/// What another server's version can do, as the summary in its packets shows. An Apache server
/// sends no summary, and can do none of this.
struct PeerCapabilities: Hashable, Sendable {
    /// The peer sends its lineage and commit point. As a leader, it sends them before its history.
    let sendsSummaries: Bool
    /// As a leader, the peer steps down this many milliseconds after it loses its quorum. If nil,
    /// it keeps serving for `syncLimit`, and must not be replaced any sooner.
    let leaderTimeout: Int64?
    /// The peer applies the safety rules of Sources/Zab/protocol.md: it reports whether it is recovering,
    /// stores a history id, and answers pings during discovery.
    let appliesSafetyRules: Bool
    /// See `LogSummary.logsMoves`.
    let logsMoves: Bool

    static let apache = PeerCapabilities(nil)

    init(_ summary: LogSummary?) {
        sendsSummaries = summary != nil
        leaderTimeout = summary?.leaderTimeout
        appliesSafetyRules = summary?.status != nil
        logsMoves = summary?.logsMoves == true
    }

    /// The peer understands Aviary's own packets, and exchanges heartbeats during a catch-up.
    var hasHeartbeats: Bool { leaderTimeout != nil }
}
