import AviaryWire

/// What becomes of a write from a local session.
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

    private static func makesEphemeral(_ code: OpCode, _ source: JuteReader) -> Bool {
        var reader = source
        switch code {
        case .create, .create2:
            return (try? CreateRequest(from: &reader))?.isEphemeral ?? false
        case .multi:
            let operations = (try? MultiRequest(from: &reader))?.operations ?? []
            return operations.contains { operation in
                guard case .create(let code, let create) = operation else { return false }
                return (code == .create || code == .create2) && create.isEphemeral
            }
        case .notification, .delete, .exists, .getData, .setData, .getACL, .setACL, .getChildren,
            .sync, .ping, .getChildren2, .check, .reconfig, .checkWatches, .removeWatches,
            .createContainer, .deleteContainer, .createTTL, .multiRead, .auth, .setWatches, .sasl,
            .getEphemerals, .getAllChildrenNumber, .setWatches2, .addWatch, .whoAmI, .createSession,
            .closeSession, .error:
            return false
        }
    }
}

extension CreateRequest {
    fileprivate var isEphemeral: Bool { CreateMode(rawValue: flags)?.isEphemeral ?? false }
}
