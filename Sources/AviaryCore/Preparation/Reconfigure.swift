import AviaryWire
import Zab

/// Source: PrepRequestProcessor.pRequest2Txn, case reconfig, ZooKeeper 3.9.5.
extension WritePreparer {
    /// Validates a reconfig and writes its record. The checks are in ZooKeeper's order, with
    /// authorization last.
    func prepareReconfiguration(
        _ request: ReconfigRequest, for requester: Requester, isMember: Bool,
        _ peer: borrowing QuorumPeer,
        in tree: borrowing DataTree, into entry: inout LogEntryWriter
    ) throws(ZooKeeperError) {
        guard settings.reconfigEnabled else { throw .reconfigDisabled }
        guard isMember else { throw .unimplemented }
        let membership = peer.membership
        guard membership.proposed == nil else { throw .reconfigInProgress }
        let current = membership.committed
        guard [-1, current.version.rawValue].contains(request.currentConfigID) else {
            throw .badVersion
        }
        let next = try current.changed(by: request, version: requester.zxid)
        let rules = MemberRules(
            allowsSeveralAddresses: settings.allowsSeveralAddresses,
            extendedTypes: settings.extendedTypes)
        guard next.voters.count >= settings.minimumVoters, rules.allows(next, after: current) else {
            throw .badArguments
        }
        guard peer.canDecide(in: next) else { throw .newConfigNoQuorum }
        let path = ReservedPath.config.bytes
        guard let node = state(of: path.raw, in: tree) else { throw .noNode }
        try checkAccess(to: node, .write, writing: path.raw, for: requester, in: tree)
        let record = SetDataRecord(path: path.raw, data: next.text.bytes.raw, version: -1)
        entry.write(.reconfig, byteCount: record.byteCount) { record.write(to: &$0) }
    }
}

extension EnsembleConfiguration {
    /// The configuration after a request, either a full replacement or an incremental change.
    fileprivate func changed(
        by request: ReconfigRequest, version: Zxid
    ) throws(ZooKeeperError) -> EnsembleConfiguration {
        if let all = request.newMembers {
            return try Self.read(Self.items(of: all), version: version)
        }
        guard groups.isEmpty else { throw .badArguments }
        let leaving = try Self.items(of: request.leavingServers).map {
            item throws(ZooKeeperError) in
            guard let number = Int64(item) else { throw .marshallingError }
            return ServerID(number)
        }
        let remaining = members.filter { !leaving.contains($0.id) }
        // Early reconfig scripts omit the `server.` prefix.
        let joining = Self.items(of: request.joiningServers).map {
            $0.first?.isNumber == true ? "server.\($0)" : $0
        }
        if joining.isEmpty { return EnsembleConfiguration(members: remaining, version: version) }
        guard joining.allSatisfy({ $0.hasPrefix("server.") }) else { throw .badArguments }
        let lines = remaining.map { Substring("server.\($0.id)=\($0.text)") } + joining
        let next = try Self.read(lines, version: version)
        for line in joining {
            let number = line.dropFirst("server.".count).prefix { $0 != "=" }
            guard let id = Int64(number), let joiner = next.member(ServerID(id)),
                joiner.clientAddress ?? joiner.secureClientAddress != nil
            else { throw .badArguments }
        }
        return next
    }

    private static func items(of text: ByteString?) -> [Substring] {
        (text?.description ?? "").split { $0 == "," || $0.isNewline }
            .map { $0.filter { !$0.isWhitespace }[...] }.filter { !$0.isEmpty }
    }

    private static func read(
        _ lines: [Substring], version: Zxid
    ) throws(ZooKeeperError) -> EnsembleConfiguration {
        do throws(MemberLine.ParseError) {
            let next = try EnsembleConfiguration(lines: lines, version: version)
            // Leader election messages carry the configuration's text, which limits its size.
            guard next.text.bytes.count <= maximumTextBytes else { throw .init(reason: "too long") }
            return next
        } catch {
            throw .badArguments
        }
    }
}
