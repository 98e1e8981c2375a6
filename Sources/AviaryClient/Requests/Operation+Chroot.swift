import AviaryWire

extension Operation {
    /// The operation with the chroot prepended to its paths.
    package func prefixed(by chroot: Path?) -> Operation {
        guard let chroot else { return self }
        return mapPaths { $0.prefixed(by: chroot) }
    }

    /// Explains a `noNode` error if its only possible cause is that the chroot node does not exist;
    /// otherwise returns nil.
    func missing(_ chroot: Path?) -> String? {
        guard let chroot else { return nil }
        if case .create(_, let request) = self {
            return request.path.parent == .root ? chroot.absence : nil
        }
        return path == .root ? chroot.absence : nil
    }

    /// Why a server would reject one of the paths; nil if all are valid.
    package var complaint: String? {
        switch self {
        case .create(_, let request): complaintAbout(request)
        case .multi(let request), .multiRead(let request):
            request.operations.lazy.compactMap(\.complaint).first
        case .delete, .exists, .getData, .getChildren, .getChildren2, .setData, .getACL, .setACL,
            .sync, .getEphemerals, .getAllChildrenNumber, .checkWatches, .removeWatches,
            .addWatch, .removeRecursive, .list:
            path.flatMap(complaintAbout)
        case .reconfig, .whoAmI, .auth, .setWatches, .sasl, .ping, .closeSession: nil
        }
    }

    /// Transforms each of the operation's paths. There is no `default` case, because a new
    /// operation whose paths were not mapped would escape the chroot.
    private func mapPaths(_ change: (Path) -> Path) -> Operation {
        switch self {
        case .create(let code, let request): .create(code, request.mapPath(change))
        case .delete(let request): .delete(request.mapPath(change))
        case .exists(let path, let watch): .exists(change(path), watch: watch)
        case .getData(let path, let watch): .getData(change(path), watch: watch)
        case .getChildren(let path): .getChildren(change(path))
        case .getChildren2(let path, let watch): .getChildren2(change(path), watch: watch)
        case .setData(let request): .setData(request.mapPath(change))
        case .getACL(let path): .getACL(change(path))
        case .setACL(let request): .setACL(request.mapPath(change))
        case .sync(let path): .sync(change(path))
        case .multi(let request): .multi(request.mapPaths(change))
        case .multiRead(let request): .multiRead(request.mapPaths(change))
        case .checkWatches(let request): .checkWatches(request.mapPath(change))
        case .removeWatches(let request): .removeWatches(request.mapPath(change))
        case .addWatch(let request): .addWatch(request.mapPath(change))
        case .getEphemerals(let path): .getEphemerals(change(path))
        case .getAllChildrenNumber(let path): .getAllChildrenNumber(change(path))
        case .removeRecursive(let request): .removeRecursive(request.mapPath(change))
        case .list(let request): .list(request.mapPath(change))
        // Re-registered watches already use server-side paths.
        case .setWatches: self
        case .reconfig, .whoAmI, .auth, .sasl, .ping, .closeSession: self
        }
    }
}

extension Path {
    /// The error message for a missing chroot.
    package var absence: String {
        "the chroot \(AddressText.hidingOptions(in: description)) does not exist; check its spelling, or have an administrator create that node"
    }
}

/// A request record with a single path.
private protocol PathRecord {
    var path: Path { get set }
}

extension PathRecord {
    fileprivate func mapPath(_ change: (Path) -> Path) -> Self {
        var record = self
        record.path = change(path)
        return record
    }
}

extension CreateRequest: PathRecord {}
extension VersionRequest: PathRecord {}
extension SetDataRequest: PathRecord {}
extension SetACLRequest: PathRecord {}
extension WatchRequest: PathRecord {}
extension ListRequest: PathRecord {}

extension MultiRequest {
    fileprivate func mapPaths(_ change: (Path) -> Path) -> MultiRequest {
        MultiRequest(operations: operations.map { $0.mapPath(change) })
    }
}

extension MultiRequest.Operation {
    fileprivate func mapPath(_ change: (Path) -> Path) -> MultiRequest.Operation {
        switch self {
        case .create(let code, let request): return .create(code, request.mapPath(change))
        case .delete(let request): return .delete(request.mapPath(change))
        case .setData(let request): return .setData(request.mapPath(change))
        case .check(let request): return .check(request.mapPath(change))
        case .getData(let path, let watch): return .getData(change(path), watch: watch)
        case .getChildren(let path, let watch): return .getChildren(change(path), watch: watch)
        }
    }

    fileprivate var complaint: String? {
        switch self {
        case .create(_, let request): complaintAbout(request)
        case .delete(let request), .check(let request): complaintAbout(request.path)
        case .setData(let request): complaintAbout(request.path)
        case .getData(let path, _), .getChildren(let path, _): complaintAbout(path)
        }
    }
}

private func complaintAbout(_ path: Path) -> String? {
    path.isValid ? nil : "\"\(path)\" is not a valid path: write /name/name, without . or .."
}

/// Returns why a create request is invalid; nil if it is valid. A sequential node's path is
/// validated with a suffix appended, as it will be on the server.
private func complaintAbout(_ request: CreateRequest) -> String? {
    guard let mode = CreateMode(rawValue: request.flags) else { return "unknown create mode" }
    if mode.isTTL {
        guard let ttl = request.ttlMilliseconds, (1...NodeOwner.maximumTTL).contains(ttl) else {
            return "the mode needs a ttl from 1 ms to \(NodeOwner.maximumTTL) ms"
        }
    } else if request.ttlMilliseconds != nil {
        return "a ttl needs the mode persistentWithTTL or persistentSequentialWithTTL"
    }
    let path = mode.isSequential ? Path(request.path.bytes + [UInt8(ascii: "0")]) : request.path
    return complaintAbout(path)
}
