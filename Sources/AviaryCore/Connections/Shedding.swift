package import AviaryWire

/// An administrator's order to close connections, so that their clients move to other members with
/// their sessions.
package struct Shedding: Sendable {
    package let percentage: Int
    package let session: SessionID?
    let host: ByteString?

    /// - Parameter percentage: of the connections that match `session` and `host`, from 0 to 100.
    package init(percentage: Int, session: SessionID? = nil, host: ByteString? = nil) {
        self.percentage = percentage
        self.session = session
        self.host = host
    }
}

extension ServerCore {
    /// - Returns: the number of connections closed.
    package mutating func shed(_ order: Shedding, seed: UInt64, into output: inout StepEffects)
        -> Int
    {
        enter(&output)
        defer { leave(&output) }
        let matching = connections.all.filter {
            $0.phase == .established && !$0.isVisitor && order.session ?? $0.session == $0.session
                && order.host ?? $0.remote.host == $0.remote.host
        }.map(\.id.slot)
        var random = SeededRandom(seed: seed)
        let chosen = matching.shuffled(using: &random).prefix(
            (matching.count * order.percentage + 50) / 100)
        for slot in chosen { connections.close(slot, .shed, &context) }
        return chosen.count
    }
}
