import AviaryClient

extension ZooKeeper {
    /// Returns the children, and a watch for their next change. If the node is missing, returns nil
    /// and a watch for its creation.
    func childrenAndWatch(_ path: Path) async throws(ClientError) -> (
        children: NodeChildren?, watch: Watch
    ) {
        while true {
            if let found = try await readIfExists(.getChildrenAndWatch(path)) {
                return (found.value, found.watch)
            }
            let missing = try await readRetrying(.existsAndWatch(path))
            if missing.value == nil { return (nil, missing.watch) }
        }
    }
}

extension Watch {
    /// - Throws: `.cancelled`, or the reason why the session ended.
    @discardableResult
    func nextEvent() async throws(ClientError) -> WatchEvent {
        var events = makeAsyncIterator()
        guard let event = try await events.next() else { throw ClientError.ofEnd }
        return event
    }
}

extension Stat {
    /// How many children were ever created, which is also the next sequence number.
    var childCreations: Int { (Int(cversion) + Int(numChildren)) / 2 }
}

extension ClientError {
    /// The error for a watch that ended normally: the task was cancelled or the session closed.
    static var ofEnd: ClientError { ClientError(Task.isCancelled ? .cancelled : .closed) }
}
