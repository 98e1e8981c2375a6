import ArgumentParser
import AviaryClient
import AviaryRecipes
import Glibc
import Shared

@main
struct Helix: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "A cluster in which each partition of a database has one leader.",
        discussion: """
            Starts two controllers and three participants, each a process that you can kill, and shows \
            who leads. With --participant or --controller it is one of them itself.
            """)

    private static let instances = (1...3).map { "localhost_890\($0)" }

    @Option(help: "The ZooKeeper servers; if there are none, it brings one.")
    var server: String?

    @Option(help: "The cluster's node.")
    var cluster = "/helix-demo"

    @Option(help: "Be this participant, as localhost_8901.")
    var participant: String?

    @Option(help: "Be this controller.")
    var controller: String?

    func run() async throws {
        try await untilInterrupted { try await withServers(server, run) }
    }

    private func run(_ servers: String) async throws {
        if let participant {
            try await work(servers) {
                try await Participant(cluster: $0, name: participant).run()
            }
        } else if let controller {
            try await work(servers) {
                try await Controller(cluster: $0, name: controller).run()
            }
        } else {
            try await ZooKeeper.withSession(servers) { try await demonstrate($0, servers) }
        }
    }

    /// Works in one session after the other, until there is no server any more.
    private func work(
        _ servers: String, _ body: @escaping @Sendable (Cluster) async throws -> Void
    ) async throws {
        let parent = getppid()
        Task {
            // Who started it may be killed before it can stop others.
            while getppid() == parent { try await Task.sleep(for: .seconds(1)) }
            Glibc.exit(0)
        }
        var configuration = ClientConfiguration()
        configuration.sessionTimeout = .seconds(2)
        try await ZooKeeper.withSessionRenewal(servers, configuration: configuration) {
            [root = Path(cluster)] zk in
            try await zk.waitUntilConnected()
            // Who has no server does not know whether others lead by now.
            try await SessionGuard(zk).run { try await body(Cluster(zk: zk, root: root)) }
        }
    }

    private func demonstrate(_ zk: ZooKeeper, _ servers: String) async throws {
        // Nobody waits for the ends of those that are killed.
        signal(SIGCHLD, SIG_IGN)
        let cluster = Cluster(zk: zk, root: Path(cluster))
        try await cluster.create(Self.instances, partitionCount: 6)
        let common = ["--server", servers, "--cluster", cluster.root.description]
        for name in ["controller_1", "controller_2"] {
            try startProcess(common + ["--controller", name])
        }
        for name in Self.instances { try startProcess(common + ["--participant", name]) }
        try await TreeCache.withCache(zk, of: cluster.root) { cache in
            var screen = Screen()
            for try await update in cache.updates {
                screen.show(View(cluster: cluster, nodes: update.snapshot.nodes).lines)
            }
        }
    }
}

/// Starts this program, or another, beside this process.
@discardableResult
func startProcess(
    _ arguments: [String], program: String = CommandLine.arguments[0]
) throws -> pid_t {
    var words = ([program] + arguments).map { strdup($0) } + [nil]
    defer { for word in words { free(word) } }
    var process = pid_t()
    let code = posix_spawn(&process, program, nil, nil, &words, nil)
    if code != 0 { throw ValidationError(String(cString: strerror(code))) }
    return process
}
