import AviaryWire

/// The leader's checks of writes to the settings node.
///
/// Deviation: to ZooKeeper it is a node like any other.
extension WritePreparer {
    /// Neither an ACL nor `skipACL` counts here: clients can change the one, and the other is no
    /// reason to let them lift their own limits.
    func checkAdministrator(_ requester: Requester) throws(ZooKeeperError) {
        guard live.privileges.includesAdministrator(requester.identities) else { throw .noAuth }
    }

    /// The settings must not end with a session or a time to live, and the node has no children.
    mutating func checkCreate(ofSettings request: borrowing CreateBody, _ code: OpCode)
        throws(ZooKeeperError)
    {
        let isPersistent =
            CreateMode(rawValue: request.flags) == .persistent && code != .createContainer
        guard isPersistent else { throw .badArguments }
        try checkSettings(request.data, at: request.path)
    }

    /// Refuses a value of which this server would skip a line.
    mutating func checkSettings(_ data: RawSpan?, at path: RawSpan) throws(ZooKeeperError) {
        guard path.byteCount == ReservedPath.settings.bytes.count else { throw .badArguments }
        guard data?.byteCount ?? 0 <= LiveSettings.maximumNodeBytes else { throw .badArguments }
        var node: [UInt8] = []
        if let data { node = [UInt8](copying: data) }

        let result = settings(with: node)
        guard result.skipped.isEmpty else { throw .badArguments }
        checkedSettings = (node, result)
    }

    /// The node stays readable, so that a listing of the whole tree works for every client.
    func checkACL(ofSettings acl: [ACL], for requester: Requester) throws(ZooKeeperError) {
        try checkAdministrator(requester)
        guard
            acl.contains(where: { $0.identity.scheme == "world" && $0.permissions.contains(.read) })
        else { throw .invalidACL }
    }

    func settings(with node: [UInt8]) -> LiveSettings {
        if let checkedSettings, checkedSettings.node == node { return checkedSettings.result }
        return settingsSource.settings(with: node)
    }
}
