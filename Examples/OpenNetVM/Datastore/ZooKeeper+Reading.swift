import AviaryClient

extension ZooKeeper {
    /// None if the node is missing or may not be read.
    func childrenIfAny(
        _ path: Path, skipped: (Path) -> Void = { _ in }
    ) async throws(ClientError) -> [String] {
        do throws(ClientError) {
            return try await getChildren(path)
        } catch  where error.refusal == .noNode || error.refusal == .noAuth {
            if error.refusal == .noAuth { skipped(path) }
            return []
        }
    }

    /// The children that can be read and decoded, ordered by name.
    func decodeChildren<Value>(
        of parent: Path, skipped: (Path) -> Void,
        _ decode: (_ name: String, _ data: [UInt8], _ owner: SessionID) -> Value?
    ) async throws(ClientError) -> [Value] {
        let names = try await childrenIfAny(parent, skipped: skipped).sorted()
        var values: [Value] = []
        for (name, read) in names.map({ ($0, submit(.getData(parent / $0))) }) {
            do throws(ClientError) {
                let node = try await read.value
                if let value = decode(name, node.data, SessionID(node.stat.ephemeralOwner)) {
                    values.append(value)
                } else {
                    skipped(parent / name)
                }
            } catch  where error.refusal == .noNode || error.refusal == .noAuth {
                if error.refusal == .noAuth { skipped(parent / name) }
            }
        }
        return values
    }
}
