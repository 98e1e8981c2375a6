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

    /// Like `nextEvent()`, but returns nil at the deadline, without losing an event.
    func nextEvent(before deadline: ContinuousClock.Instant?) async throws(ClientError)
        -> WatchEvent?
    {
        guard let deadline else { return try await nextEvent() }
        let result = await withTaskGroup(of: Result<WatchEvent, ClientError>?.self) { group in
            group.addTask {
                do throws(ClientError) {
                    return .success(try await nextEvent())
                } catch {
                    return .failure(error)
                }
            }
            group.addTask {
                await sleep(until: deadline)
                return nil
            }
            let first = await group.next() ?? nil
            group.cancelAll()
            let second = await group.next() ?? nil
            return first ?? second
        }
        if case .failure(let error) = result, error.code == .cancelled, !Task.isCancelled {
            return nil
        }
        return try result?.get()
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
