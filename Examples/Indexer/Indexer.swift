import ArgumentParser
import AviaryClient
import AviaryRecipes
import Daemons
import Shared

/// Searches texts by an index that is cut into shards, each of which two servers have.
@main
struct Indexer: AsyncParsableCommand {
    @OptionGroup var daemon: Daemon
    @OptionGroup var listen: ListenOption
    @Option(help: "Where the texts are: files that end in .md.")
    var folder = String(#filePath.dropLast("Examples/Indexer/Indexer.swift".count)) + "docs"
    @Option(help: "What to look for again and again.") var word = "observer"

    func run() async throws {
        let (folder, word) = (folder, word)
        try await daemon.run(3) { zk, number in
            try await IndexServer(IndexSystem(zk), folder: folder).run(
                on: listen.address(ofMember: number))
        } show: { zk in
            var screen = Screen()
            let system = IndexSystem(zk)
            for try await servers in system.servers.changes {
                let found = try await system.search(word, isPatient: false)
                screen.show(
                    servers.map { "\($0.id): shards \($0.text)" }
                        + ["\(word) is in \(found.count) texts:"] + found.map { "  \($0)" })
            }
        }
    }
}

/// What the servers and those who search know of each other.
///
/// - `/indexer/master`: who divides the shards
/// - `/indexer/assignments/<shard>`: the servers that are to have it
/// - `/indexer/servers/<server>`, ephemeral: the shards that it has
struct IndexSystem: Sendable {
    static let shards = 0..<8

    let zk: ZooKeeper
    let servers: MemberGroup
    let assignments: ReadyConfiguration

    init(_ zk: ZooKeeper) {
        self.zk = zk
        servers = MemberGroup(zk, at: "/indexer/servers", parents: .persistent)
        assignments = ReadyConfiguration(zk, at: "/indexer/assignments")
    }

    /// The names of the texts that have a word. Each shard is asked for where it is.
    ///
    /// - Parameter isPatient: whether to wait for shards that nobody has; else they are left out.
    func search(_ word: String, isPatient: Bool = true) async throws -> [String] {
        try await withThrowingTaskGroup(of: [String].self) { group in
            for shard in Self.shards {
                group.addTask {
                    do {
                        let answer = try await servers.ask("\(shard) \(word)", isPatient: isPatient)
                        {
                            $0.filter { $0.text.split(separator: " ").contains("\(shard)") }
                                .map { ($0, $0.id) }
                        }
                        return answer.split(separator: " ").map(String.init)
                    } catch is NobodyThere {
                        return []
                    }
                }
            }
            return try await group.reduce([], +).sorted()
        }
    }
}
