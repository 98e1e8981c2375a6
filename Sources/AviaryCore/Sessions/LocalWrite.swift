import AviaryWire

/// How a write from a local session is handled.
///
/// Source: QuorumZooKeeperServer.checkUpgradeSession, ZooKeeper 3.9.5.
enum LocalWrite {
    /// The session ends, without a transaction.
    case close
    case refuse(ZooKeeperError)
    /// The session becomes global before the write is proposed.
    case upgrade
    case propose

    init(_ code: OpCode, _ body: JuteReader, isReadOnly: Bool, mayUpgrade: Bool) {
        if code == .closeSession {
            self = .close
        } else if isReadOnly {
            self = .refuse(.notReadOnly)
        } else if Self.makesEphemeral(code, body) {
            self = mayUpgrade ? .upgrade : .refuse(.ephemeralOnLocalSession)
        } else {
            self = .propose
        }
    }

    private static func makesEphemeral(_ code: OpCode, _ body: JuteReader) -> Bool {
        (try? OperationOutline.all(in: code, body))?.contains(where: \.createsEphemeral) ?? false
    }
}
