package import AviaryWire

extension Multi {
    /// A check that the client still owns a node, such as a lock, whose path the next owner will
    /// reuse. Only the czxid distinguishes the two owners' nodes. Servers cannot check a czxid, so
    /// the client compares it before sending the multi.
    struct Fence: Sendable {
        let index: Int
        let node: CreatedNode
        let isHeld: @Sendable () -> Bool
    }

    /// Makes the transaction fail with `noNode` unless this exact node exists and `isHeld` returns
    /// true at submission.
    package mutating func check(_ node: CreatedNode, isHeld: @escaping @Sendable () -> Bool) {
        fences.append(Fence(index: count, node: node, isHeld: isHeld))
        check(node.path, version: -1)
    }

    /// Calls `handler` if the operation that was added last fails with `noNode`, before the caller
    /// gets the error.
    package mutating func whenNodeIsMissing(_ handler: @escaping @Sendable () -> Void) {
        missingNodeHandlers[count - 1] = handler
    }

    /// The operations to send. If the client no longer holds a fence's node, the fence's check is
    /// replaced with one that always fails.
    package var fencedOperations: [MultiRequest.Operation] {
        var multi = self
        for fence in fences where !fence.isHeld() { multi.close(fence) }
        return multi.operations
    }

    /// Forces the check to fail by changing its path to a child of the node. The node is ephemeral,
    /// so that child cannot exist.
    fileprivate mutating func close(_ fence: Fence) {
        operations[fence.index] = .check(
            VersionRequest(path: fence.node.path / "lost", version: -1))
    }
}

extension ZooKeeper {
    func verifyingFences(of multi: Multi) async throws(ClientError) -> Multi {
        var multi = multi
        for fence in multi.fences {
            let stat = try await linearizable(.exists(fence.node.path))
            if stat?.czxid != fence.node.stat.czxid { multi.close(fence) }
        }
        return multi
    }
}
