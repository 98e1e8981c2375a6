package import AviaryWire

/// The text format of a configuration, as members exchange it and clients read it: `server.N=…`,
/// `group.N=…` and `weight.N=…`, one per line, and `version=` with a hexadecimal number.
extension EnsembleConfiguration {
    /// Source: QuorumMaj.toString and QuorumHierarchical.toString, ZooKeeper 3.9.5.
    static func text(
        of members: [Member], _ groups: [Group], _ weights: [ServerID: Int64], _ version: Zxid
    ) -> ByteString {
        let lines =
            members.map { "server.\($0.id)=\($0.text)" }
            + groups.map { group in
                "group.\(group.id)=" + group.servers.map(\.description).joined(separator: ":")
            }
            + weights.sorted { $0.key < $1.key }.map { "weight.\($0.key)=\($0.value)" }
            + ["version=\(version.hexadecimal)"]
        return ByteString(lines.joined(separator: "\n"))
    }

    /// Parses a configuration from another server. An ensemble has already accepted it, so only the
    /// properties that voting depends on are validated.
    package init(received text: ByteString) throws(MemberLine.ParseError) {
        try self.init(lines: text.description.split(whereSeparator: \.isNewline), text: text)
    }

    /// - Parameters:
    ///   - lines: in any order; a version among them is used unless `version` is given.
    ///   - text: the original text of the lines.
    package init(
        lines: [Substring], version: Zxid? = nil, text: ByteString? = nil
    ) throws(MemberLine.ParseError) {
        var members: [Member] = []
        var groups: [Group] = []
        var weights: [ServerID: Int64] = [:]
        var written = Zxid.zero
        for line in lines {
            guard let first = line.first(where: { !$0.isWhitespace }), first != "#", first != "!"
            else { continue }
            let (key, value) = try Self.halves(of: line)
            if key == "version" {
                guard let number = Int64(value, radix: 16) else { throw Self.parseError(line) }
                written = Zxid(number)
                continue
            }
            let parts = key.split(separator: ".", maxSplits: 1)
            guard parts.count == 2, let number = Int64(parts[1]) else {
                throw Self.parseError(line)
            }
            switch parts[0] {
            case "server":
                members.removeAll { $0.id.rawValue == number }
                members.append(
                    try MemberLine.member(ServerID(number), value, allowsSeveral: true))
            case "group":
                let servers = value.split(separator: ":").compactMap { Int64($0) }
                groups.append(Group(id: number, servers: servers.map { ServerID($0) }))
            case "weight":
                guard let weight = Int64(value) else { throw Self.parseError(line) }
                weights[ServerID(number)] = weight
            default: throw Self.parseError(line)
            }
        }
        self.init(
            members: members, groups: groups, weights: weights, version: version ?? written,
            text: text)
        try checkVotes()
    }

    private static func halves(of line: Substring) throws(MemberLine.ParseError) -> (String, String)
    {
        let halves = line.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        guard halves.count == 2 else { throw parseError(line) }
        return (
            halves[0].filter { !$0.isWhitespace }, String(halves[1].filter { !$0.isWhitespace })
        )
    }

    private static func parseError(_ line: Substring) -> MemberLine.ParseError {
        MemberLine.ParseError(
            reason: "\"\(line.onOneLine)\" is not a valid configuration line; write server.N=…, "
                + "group.N=… or weight.N=…")
    }

    /// Checks that there is a voter and that, if there are groups, every voter is in exactly one
    /// group.
    private func checkVotes() throws(MemberLine.ParseError) {
        if voters.isEmpty { throw MemberLine.ParseError(reason: "has no voter") }
        if groups.isEmpty { return }
        guard groups.flatMap(\.servers).sorted() == voters else {
            throw MemberLine.ParseError(reason: "does not put every voter in exactly one group")
        }
    }
}
