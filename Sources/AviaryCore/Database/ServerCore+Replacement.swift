package import AviaryWire
package import Zab

/// Replaces a member's tree. The old one is freed first, so that there are never two.
extension ServerCore {
    /// If false, `tree` is only a placeholder.
    package var isTreeLoaded: Bool { database.isLoaded }

    mutating func unloadTree() {
        abandonClients(.snapshot)
        isReadOnly = false
        context.effects.disk.append(.release(database.unload()))
    }

    /// A complete snapshot at this zxid has been received from the leader.
    package mutating func receive(
        tree: consuming DataTree, of zxid: Zxid, over link: LinkID, at now: Now,
        into output: inout StepEffects
    ) {
        enter(&output, at: now)
        defer { leave(&output) }
        // An Apache leader's snapshot is fuzzy: it may contain transactions that are sent after it.
        database.foreignUntil = tree.snapshot.newestVisibleZxid
        let members = tree.configurationText
        incomingTree = consume tree
        drive(.snapshotReceived(zxid, link, members: members, newest: database.foreignUntil))
        if !peer.isReplacingLog { incomingTree = nil }
    }

    mutating func snapshotOfIncoming() -> TreeSnapshot {
        guard let tree = incomingTree.take() else {
            preconditionFailure("a snapshot is installed that was received")
        }
        let snapshot = tree.snapshot
        incomingTree = consume tree
        return snapshot
    }

    /// The received snapshot is on disk, and has replaced all earlier state.
    package mutating func snapshotInstalled(at now: Now, into output: inout StepEffects) {
        enter(&output, at: now)
        defer { leave(&output) }
        guard let tree = incomingTree.take() else {
            preconditionFailure("a snapshot was installed that was not received")
        }
        replace(tree)
        let event: QuorumPeer.Event =
            isMember ? .snapshotInstalled(self.tree.lastProcessedZxid) : .started
        drive(event)
    }

    /// Keeps the tree, and with it the held connections, unless it has a transaction that goes.
    mutating func truncate(after zxid: Zxid) {
        let last = tree.lastProcessedZxid
        let reloads = max(last.beginsEpoch ? peer.lastApplied : last, database.foreignUntil) > zxid
        if reloads { unloadTree() } else { pipeline.truncate(after: zxid) }
        context.effects.disk.append(.truncate(after: zxid, reloadsTree: reloads))
    }

    /// The tree was rebuilt from the files.
    ///
    /// - Parameter event: `truncated` or `treeReloaded`.
    package mutating func reloaded(
        _ tree: consuming DataTree, for event: QuorumPeer.Event = .treeReloaded, at now: Now,
        into output: inout StepEffects
    ) {
        enter(&output, at: now)
        defer { leave(&output) }
        replace(tree)
        drive(event)
    }

    private mutating func replace(_ tree: consuming DataTree) {
        audits.treeReplaced()
        database.replace(tree)
        if readOnlyFrom == nil, !isReadOnly { awaitReadOnly() }
        pipeline.reset(to: database.tree)
        updateCeiling()
        describeEnsemble()
        applySettings()
    }

    /// Writes this server's current configuration to `/zookeeper/config`.
    ///
    /// Source: QuorumPeer.setQuorumVerifier and DataTree.addConfigNode, ZooKeeper 3.9.5.
    mutating func describeEnsemble() {
        guard let configuration, isTreeLoaded else { return }
        database.tree.setConfiguration(configuration.bytes, at: now.wallMilliseconds)
    }
}
