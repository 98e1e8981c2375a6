public import AviaryClient

/// Proof that a lock, leadership or a lease is held.
///
/// The grant is confirmed through the ensemble's leader every sixth of the session timeout. Half a
/// timeout after the last confirmation the body is cancelled, which gives the body at least a
/// quarter of the timeout to stop before another client can hold the lock.
///
/// A paused process can resume work before any timer fires. If two writes must never overlap, the
/// resource itself has to reject the stale write: see ``token`` and ``fence(_:)``.
public struct Grant: Sendable {
    let hold: Hold

    /// The fencing token: the `czxid` of the lock's node. It increases from each holder to the
    /// next, even across restarts and recreated parents. The protected resource can reject a token
    /// lower than the highest it has seen. After a downgrade it is still the writer's token.
    public var token: Int64 { hold.token.rawValue }

    /// The node that represents the lock. An operator can delete it to force the lock's release.
    public var node: Path { hold.nodes[0].path }

    /// Whether the grant is still held, judged by the time since the last confirmation. Sends no
    /// request.
    public var isValid: Bool { hold.isValid && !hold.zk.isClosing }

    /// Call this before each side effect. Sends no request.
    ///
    /// - Throws: ``RecipeError/lockLost(_:)`` if the grant is no longer held.
    public func check() throws(RecipeError) {
        guard isValid else { throw .lockLost(hold.loss) }
    }

    /// Makes a transaction fail unless the lock's node exists. For an ``ExclusiveClaim``, see <doc:Stores>.
    ///
    /// If the check fails, the lock counts as lost: the transaction throws `.refused(.noNode)`, the
    /// body is cancelled, and the call that runs the body throws ``RecipeError/lockLost(_:)``.
    public func fence(_ multi: inout Multi) {
        if hold.isNameReused {
            multi.check(hold.nodes[0]) { [hold] in hold.isValid }
        } else {
            multi.check(node, version: -1)
        }
        multi.whenNodeIsMissing { [hold, node] in
            hold.lose(ClientError(.refused(.noNode), operation: "fence", path: node))
        }
    }

    /// Yields when another client requests the lock's release, as Curator does by writing
    /// `__REVOKE__` to the node. The request has no effect unless you consume this stream.
    public var revocations: AsyncStream<Void> { hold.revocations }
}
