import ArgumentParser
import AviaryClient
import AviaryRecipes
import Glibc
import HelixCluster
import Shared
import Subprocess

@main
struct Helix: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "A cluster in which each partition of a database has one leader.",
        discussion: """
            Starts two controllers and three participants, each a process that you can kill, and shows \
            who leads. With --participant or --controller it is one of them itself.
            """)

    private static let maximumPartitions = 1000
    private static let instances = (1...3).map { "localhost_890\($0)" }

    @OptionGroup var client: ClientOptions

    @Option(help: "The cluster's node.")
    var cluster = "/helix-demo"

    @Option(help: "Be this participant, as localhost_8901.")
    var participant: String?

    @Option(help: "Be this controller.")
    var controller: String?

    @Option(parsing: .upToNextOption, help: "Create the cluster with these participants, and exit.")
    var create: [String] = []

    @Option(help: "The number of partitions of a new cluster.")
    var partitions = 6

    /// The demo's pid, in the processes that it starts.
    @Option(help: .private)
    var parent: pid_t?

    /// The demo's own server has no elections, so a short session can show a failover sooner.
    @Flag(name: .customLong("demo"), help: .private)
    var isDemo = false

    func validate() throws {
        if !create.isEmpty, client.server == nil || participant != nil || controller != nil {
            throw ValidationError(
                "--create needs --server, and excludes --participant and --controller")
        }
        if Set(create).count < create.count
            || create.contains(where: { $0.isEmpty || $0.contains("/") })
        {
            throw ValidationError("--create takes distinct names without slashes")
        }
        guard (1...Self.maximumPartitions).contains(partitions) else {
            throw ValidationError("--partitions must be between 1 and \(Self.maximumPartitions)")
        }
    }

    func run() async throws {
        guard create.isEmpty else {
            return try await unlessInterrupted { try await client.withServers(createCluster) }
        }
        try await untilInterrupted { try await client.withServers(run) }
    }

    private func run(_ servers: Servers) async throws {
        if let participant {
            try await work(servers) {
                try await Participant(cluster: $0, name: participant).run { partition, old, new in
                    // A database would open its files here, or start to serve.
                    if parent == nil { say("\(partition): \(old.rawValue) -> \(new.rawValue)") }
                }
            }
        } else if let controller {
            try await work(servers) { try await Controller(cluster: $0, name: controller).run() }
        } else {
            try await demonstrate(servers)
        }
    }

    private func createCluster(_ servers: Servers) async throws {
        try await servers.withSession { zk in
            let cluster = Cluster(zk: zk, root: Path(cluster), resource: "test-db")
            try await zk.sync()
            guard try await zk.exists(cluster.idealState) == nil else {
                throw ValidationError(
                    "the cluster \(cluster.root) exists; choose another with --cluster")
            }
            try await cluster.create(create, partitionCount: partitions)
            say("created \(cluster.root) with \(partitions) partitions")
        }
    }

    /// Says what is missing before this process has any work.
    private func explainWait(in cluster: Cluster, _ zk: ZooKeeper) async throws {
        guard let ideal = try await cluster.load(cluster.idealState) else {
            return say(
                "waiting for the cluster \(cluster.root); create it with --create PARTICIPANT...")
        }
        let hasController = try await zk.getChildren(cluster.root / "CONTROLLER").contains(
            cluster.leader.lastComponent)
        guard let participant else {
            return say(
                hasController
                    ? "standing by for the current controller"
                    : "waiting for participants to join or leave")
        }
        if !ideal.listFields.values.contains(where: { $0.contains(participant) }) {
            say("waiting for partitions: \(cluster.idealState) does not list \(participant)")
        } else if !hasController {
            say("waiting for a controller; start one with --controller NAME")
        }
    }

    private func withCluster(
        _ servers: Servers, _ body: @escaping @Sendable (Cluster, ZooKeeper) async throws -> Void
    ) async throws {
        try await servers.withSessionRenewal {
            try await body(Cluster(zk: $0, root: Path(cluster), resource: "test-db"), $0)
        }
    }

    private func work(
        _ servers: Servers, _ body: @escaping @Sendable (Cluster) async throws -> Void
    ) async throws {
        try await first(
            {
                try await withCluster(isDemo ? servers.with(sessionTimeout: .seconds(2)) : servers)
                { cluster, zk in
                    if parent == nil { try await explainWait(in: cluster, zk) }
                    try await body(cluster)
                }
            },
            {
                // The demo may be killed before it can stop its children.
                while parent == nil || getppid() == parent {
                    try await Task.sleep(for: .seconds(1))
                }
            })
    }

    private func demonstrate(_ servers: Servers) async throws {
        try await withCluster(servers) { cluster, _ in
            try await cluster.create(Self.instances, partitionCount: partitions)
        }

        let common =
            ["--server", servers.connectString, "--cluster", cluster, "--parent", "\(getpid())"]
            + (client.server == nil ? ["--demo"] : [])
            + client.securityArguments
        let roles =
            ["controller_1", "controller_2"].map { ["--controller", $0] }
            + Self.instances.map { ["--participant", $0] }
        try await withSupervisedTasks { tasks in
            for role in roles { tasks.addTask { try await runProcess(common + role) } }
            try await show(servers)
        }
    }

    /// Runs this program in another process. Its end is no error, because the user is invited to kill it.
    private func runProcess(_ arguments: [String]) async throws {
        // Not the link itself, whose name the process would get.
        guard let program = realpath("/proc/self/exe", nil) else {
            throw ValidationError("cannot find this program: \(String(cString: strerror(errno)))")
        }
        defer { free(program) }

        var options = PlatformOptions()
        // Time to close its session, so that its nodes are gone at once.
        options.teardownSequence = [.gracefulShutDown(allowedDurationToNextStep: .seconds(2))]
        _ = try await Subprocess.run(
            .path(.init(platformString: program)),
            arguments: Arguments(arguments), platformOptions: options,
            output: .currentStandardOutput, error: .currentStandardError)
    }

    private func show(_ servers: Servers) async throws {
        try await withCluster(servers) { cluster, zk in
            try await TreeCache.withCache(zk, of: cluster.root) { cache in
                var screen = Screen()
                for try await update in cache.updates {
                    screen.show(View(cluster: cluster, nodes: update.snapshot.nodes).lines)
                }
            }
        }
    }
}
