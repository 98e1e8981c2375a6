import ArgumentParser
import AviaryClient
import AviaryRecipes
import Daemons
import Shared

/// Servers that know where the files of a file system lie. All answer from memory; the leader writes.
@main
struct MetadataServers: AsyncParsableCommand {
    @OptionGroup var daemon: Daemon
    @OptionGroup var listen: ListenOption

    func run() async throws {
        try await daemon.run(3) { zk, number in
            try await MetadataServer.run(zk, on: listen.address(ofMember: number))
        } show: { zk in
            try await TreeCache.withCache(zk, of: MetadataServer.line) { cache in
                var screen = Screen()
                for try await _ in cache.updates {
                    let servers = cache.candidates(at: MetadataServer.line)
                    screen.show(
                        ["writes: \(servers.first ?? "nobody")"]
                            + servers.dropFirst().map { "reads:  \($0)" })
                }
            }
        }
    }
}

/// Takes lines: `get FILE`, `put FILE PLACE`, `move FILE FILE`.
struct MetadataServer: Sendable {
    static let line: Path = "/metadata/leader"
    static let files: Path = "/metadata/files"

    let zk: ZooKeeper
    let copy: TreeCache
    /// What proves that this one leads.
    let lead = Newest<Grant?>(nil)

    static func run(_ zk: ZooKeeper, on address: NetworkAddress) async throws {
        try await zk.ensurePath(files)
        try await TreeCache.withCache(zk, of: files, extent: .children) { copy in
            let server = MetadataServer(zk: zk, copy: copy)
            try await withAnswers(on: address, server.answer) { me in
                while true {
                    try await LeaderLatch(zk, at: line, id: me).run { grant in
                        server.lead.value = grant
                        defer { server.lead.value = nil }
                        while true { try await Task.sleep(for: .seconds(3600)) }
                    }
                }
            }
        }
    }

    func answer(_ line: String) async throws -> String {
        let words = line.split(separator: " ", maxSplits: 2).map { String($0) }
        switch (words.first, words.count) {
        case ("get", 2): return copy[Self.files / words[1]]?.text ?? "there is none"
        case ("put", 3), ("move", 3): return try await write(words)
        default: return "get FILE, put FILE PLACE, or move FILE FILE"
        }
    }

    private func write(_ words: [String]) async throws -> String {
        guard let grant = lead.value else {
            let leader = try await LeaderLatch(zk, at: Self.line).participants().first
            return "only the leader writes: \(leader?.text ?? "there is none")"
        }
        // All of it is done or nothing, and only while this one leads: a leader that was paused believes
        // that it does until it hears otherwise.
        var multi = Multi()
        grant.fence(&multi)
        let file = Self.files / words[1]
        do throws(ClientError) {
            if words[0] == "move" {
                multi.create(Self.files / words[2], try await zk.getData(file).data)
                multi.delete(file)
            } else if try await zk.exists(file) == nil {
                multi.create(file, words[2])
            } else {
                multi.setData(file, words[2])
            }
            try await zk.multi(multi)
            return "done"
        } catch {
            return error.outcome == .unknown ? "unknown: \(error)" : "not done: \(error)"
        }
    }
}
