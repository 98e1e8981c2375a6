package import AviaryWire

/// An administrator's order to close connections, so that their clients move to other members with
/// their sessions.
package struct Shedding: Sendable {
    package let percentage: Int
    package let session: SessionID?
    private let host: ByteString?

    /// - Parameter percentage: of the connections that match `session` and `host`, from 0 to 100.
    package init(percentage: Int, session: SessionID? = nil, host: ByteString? = nil) {
        self.percentage = percentage
        self.session = session
        self.host = host
    }

    /// - Returns: the number of connections closed.
    package func apply(to core: inout ServerCore, seed: UInt64, into output: inout StepEffects)
        -> Int
    {
        core.enter(&output)
        defer { core.leave(&output) }
        let matching = core.connections.all.filter {
            $0.phase == .established && !$0.isVisitor && session ?? $0.session == $0.session
                && host ?? $0.remote.host == $0.remote.host
        }.map(\.id.slot)
        var random = SeededRandom(seed: seed)
        let chosen = matching.shuffled(using: &random).prefix(
            (matching.count * percentage + 50) / 100)
        for slot in chosen { core.connections.close(slot, .shed, &core.context) }
        return chosen.count
    }
}
