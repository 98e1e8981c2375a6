import AviaryClient

extension ZooKeeper {
    /// Sends a read, and retries after transient errors. The request timeout applies only if
    /// `scope` is `.request`.
    ///
    /// - Parameter first: the first attempt, if it has already been submitted.
    func readRetrying<Reply>(
        _ request: Request<Reply>, _ first: Pending<Reply>? = nil, scope: Retry.Scope = .background
    ) async throws(ClientError) -> Reply {
        var first = first
        return try await retrying(scope) { () throws(ClientError) in
            try await (first.take() ?? submit(request, scope: scope)).value
        }
    }

    /// Like `readRetrying`, but returns nil if the node does not exist.
    func readIfExists<Reply>(
        _ request: Request<Reply>, _ first: Pending<Reply>? = nil, scope: Retry.Scope = .background
    ) async throws(ClientError) -> Reply? {
        do throws(ClientError) {
            return try await readRetrying(request, first, scope: scope)
        } catch {
            guard error.refusal == .noNode else { throw error }
            return nil
        }
    }

    func submit<Reply>(_ request: Request<Reply>, scope: Retry.Scope) -> Pending<Reply> {
        submit(request, timeout: scope == .request ? nil : .unlimited)
    }

    /// Whether the server offers one of Keeper's extensions. Retries after transient errors.
    func supports(_ feature: KeeperFeatures, scope: Retry.Scope) async throws(ClientError) -> Bool {
        try await retrying(scope) { () throws(ClientError) in
            try await supports(feature, timeout: scope == .request ? nil : .unlimited)
        }
    }

    /// A variant of `serialized(on:_:)` for a body that can throw any error.
    func exclusively<Value>(on path: Path, _ body: () async throws -> Value) async throws -> Value {
        try await serialized(on: path) { await outcome(of: body) }.get()
    }
}

extension ClientError {
    /// Whether the session's ephemeral nodes are gone, or will be removed by the ensemble.
    var endsSession: Bool { code == .sessionExpired || code == .closed }
}

extension Path {
    /// The child path for a user-supplied name, which is validated.
    func child(validating name: String) throws(ClientError) -> Path {
        guard !name.isEmpty, !name.utf8.contains(UInt8(ascii: "/")) else {
            throw ClientError(
                .invalidArgument, operation: "create below", path: self,
                detail:
                    "\(name.debugDescription) is not a node name: it must not be empty or contain a slash"
            )
        }
        return self / name
    }
}
