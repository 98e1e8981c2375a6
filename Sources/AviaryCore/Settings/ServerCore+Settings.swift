import AviaryWire

/// Keeps the `LiveSettings` in step with the server's file and with the settings node.
extension ServerCore {
    package var liveSettings: LiveSettings { pipeline.preparer.live }

    /// Takes the server's own settings: before it starts, and after each reload.
    package mutating func adopt(_ source: any SettingsSource, into output: inout StepEffects) {
        enter(&output)
        defer { leave(&output) }
        pipeline.adopt(source)
        applySettings()
    }

    /// Call whenever the source, the node or the whole tree has changed.
    mutating func applySettings() {
        // A placeholder has no node, and must not lift the limits. Its successor comes here again.
        if isTreeLoaded {
            let node = tree.find(ReservedPath.settings)
            settingsNode =
                node.map { (tree.data(of: $0) ?? [], tree.stat(of: $0).mzxid) } ?? ([], .zero)
            database.tree.hasNewSettings = false
        }

        let former = liveSettings
        var live = pipeline.preparer.settings(with: settingsNode.data)
        live.zxid = settingsNode.zxid
        if live == former { return }

        pipeline.enforce(live)
        authenticator.adopt(live.privileges)
        replaceTenants(with: live.tenants)
        closeBlockedConnections()
        context.effects.notices.append(.settingsApplied(live, isNodeNew: live.zxid != former.zxid))
    }

    private mutating func closeBlockedConnections() {
        admittedIdentities = []
        for slot in connections.slotsInUse where connections[slot].phase != .closing {
            _ = authenticator.closeIfBlocked(slot, &connections, &context)
        }
    }

    /// Whether a forwarded request is from a blocked identity. Its learner has not applied the block
    /// yet, or ignores the node.
    @inline(__always)
    mutating func isBlocked(_ origin: Origin) -> Bool {
        if authenticator.privileges.blocked.isEmpty || origin.identities == admittedIdentities {
            return false
        }
        if authenticator.privileges.blocked(among: origin.identities) != nil { return true }
        admittedIdentities = origin.identities
        return false
    }
}
