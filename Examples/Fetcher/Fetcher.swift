import ArgumentParser
import AviaryClient
import AviaryRecipes
import Daemons
import Shared

/// Servers that fetch pages for a crawler, all together no more in a second than the sites allow.
@main
struct Fetcher: AsyncParsableCommand {
    @OptionGroup var daemon: Daemon
    @OptionGroup var listen: ListenOption

    func run() async throws {
        let isAlone = daemon.server == nil
        try await daemon.run(4) { zk, number in
            let system = FetchingSystem(zk)
            if isAlone, number == 4 {
                try await system.crawl()
            } else {
                try await FetchServer(system).run(on: listen.address(ofMember: number))
            }
        } show: { zk in
            var screen = Screen()
            let system = FetchingSystem(zk)
            for try await servers in system.servers.changes {
                var (master, shares) = (String?.none, [String: [UInt8]]())
                do {
                    master = try await system.masters.participants().first?.text
                    shares = try await system.shares.snapshot()?.entries ?? [:]
                } catch let error as ClientError where error.refusal == .noAuth {
                    // They are a private master's, and are shown as missing.
                }
                screen.show(
                    servers.map { server in
                        let share = String(decoding: shares[server.id] ?? [], as: UTF8.self)
                        return "\(server.id): \(share.isEmpty ? "no" : share) pages a second, "
                            + "\(server.text) waiting\(server.id == master ? ", master" : "")"
                    })
            }
        }
    }
}

/// What the servers and their clients know of each other.
///
/// - `/fetcher/master`: who configures the others
/// - `/fetcher/limit`: how many pages may be fetched in a second, which an operator changes
/// - `/fetcher/shares/<server>`: how many of them by each server
/// - `/fetcher/servers/<server>`, ephemeral: how many pages wait there
struct FetchingSystem: Sendable {
    /// A server with more pages than that waiting is not asked for another.
    static let mostWaiting = 20

    let zk: ZooKeeper
    let servers: MemberGroup
    let shares: ReadyConfiguration
    let limit: ConfigurationNode<Int>

    init(_ zk: ZooKeeper) {
        self.zk = zk
        servers = MemberGroup(zk, at: "/fetcher/servers", parents: .persistent)
        shares = ReadyConfiguration(zk, at: "/fetcher/shares")
        limit = ConfigurationNode(zk, at: "/fetcher/limit", codec: .json)
    }

    var masters: LeaderLatch { masters(id: nil) }

    func masters(id: String?) -> LeaderLatch { LeaderLatch(zk, at: "/fetcher/master", id: id) }

    /// Has a page fetched by a healthy server, which its status tells: no master is asked.
    func fetch(_ page: String) async throws -> String {
        try await servers.ask(page) { servers in
            servers.compactMap { server in Int(server.text).map { (server, waiting: $0) } }
                .filter { $0.waiting <= Self.mostWaiting }.sorted { $0.waiting < $1.waiting }
                .map { ($0.0, $0.0.id) }
        }
    }

    /// Fetches one page after the other, as those that it has found link to them.
    func crawl() async throws {
        try await withThrowingDiscardingTaskGroup { group in
            for start in 1...8 {
                group.addTask {
                    var page = "\(start)"
                    while true {
                        let links = try await fetch(page).split(separator: " ")
                        page = String(links.randomElement() ?? "1")
                    }
                }
            }
        }
    }
}
