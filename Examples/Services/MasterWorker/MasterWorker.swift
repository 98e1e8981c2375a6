import ArgumentParser
import AviaryClient
import AviaryRecipes
import Daemons
import Shared

/// Counts prime numbers: one member is the master, and all work for it. They start in any order, and when
/// the master fails another goes on.
@main
struct MasterWorker: AsyncParsableCommand {
    @OptionGroup var daemon: Daemon
    @OptionGroup var listen: ListenOption
    @Option(help: "The only part that this process runs, with --server. By default it runs both.")
    var role: Member.Role?

    func validate() throws { try daemon.validate(role: role) }

    func run() async throws {
        try await daemon.run(3) { zk, number in
            try await Member(zk).run(as: role, on: listen.address(ofMember: number))
        } show: { zk in
            try await TreeCache.withCache(zk, of: "/primes") { cache in
                var screen = Screen()
                for try await _ in cache.updates {
                    let members = cache.candidates(at: masterPath)
                    let done = try await progress(zk).load()?.value ?? Progress()
                    screen.show(
                        ["master: \(members.first ?? "none")"]
                            + members.dropFirst().map { "        \($0)" }
                            + ["\(done.primes) primes below \(done.blocks * Progress.blockLength)"])
                }
            }
        }
    }
}

let masterPath: Path = "/primes/master"
let progressPath: Path = "/primes/progress"

/// How far they have come: what the next master has to know.
struct Progress: Codable {
    static let blockLength = 5_000

    var blocks = 0
    var primes = 0
}

func progress(_ zk: ZooKeeper) -> ConfigurationNode<Progress> {
    ConfigurationNode(zk, at: progressPath, codec: .json)
}

struct Member: Sendable {
    enum Role: String, CaseIterable, ExpressibleByArgument {
        case master, worker
    }

    private let zk: ZooKeeper
    private let lead = Newest<Master?>(nil)
    private let leader = Newest<Contender?>(nil)

    init(_ zk: ZooKeeper) {
        self.zk = zk
    }

    /// - Parameter role: nil for both.
    func run(as role: Role?, on address: NetworkAddress) async throws {
        switch role {
        case .master: try await runMaster(on: address)
        case .worker: try await runWorker()
        case nil: try await first({ try await runMaster(on: address) }, runWorker)
        }
    }

    private func runWorker() async throws {
        try await first({ try await leader.follow(LeaderLatch(zk, at: masterPath).leaders) }, work)
    }

    /// Waits for the lead, and is the master while it has it.
    private func runMaster(on address: NetworkAddress) async throws {
        try await withAnswers(on: address) { line in
            try await lead.value?.answer(line) ?? "another is the master"
        } _: { me in
            let latch = LeaderLatch(zk, at: masterPath, id: me)
            while true { try await latch.run(master) }
        }
    }

    private func master(_ grant: Grant) async throws {
        // Behind all that masters before have written.
        try await zk.sync()
        let node = progress(zk)
        if try await node.load() == nil { try await node.store(Progress()) }
        lead.value = Master(zk, grant, try await node.load()?.value ?? Progress())
        defer { lead.value = nil }
        while true { try await Task.sleep(for: .seconds(3600)) }
    }

    /// Brings the master what was found, and takes the next block, whoever the master is.
    private func work() async throws {
        var report = "ready"
        while true {
            let answer = try await first(
                { [report] in
                    guard let master = leader.value?.text else { return String?.none }
                    return try await ask(master, report)
                },
                {
                    try await Task.sleep(for: .seconds(1))
                    return nil
                })
            if let block = answer.flatMap({ Int($0) }) {
                report = "\(block) \(countPrimes(inBlock: block))"
            }
            // The machine is to do other things as well.
            try await Task.sleep(for: .milliseconds(50))
        }
    }
}

/// Hands out blocks of numbers.
actor Master {
    /// How many blocks are worked on at a time. Each goes round until it is done: who took it may be dead.
    private static let window = 16

    private let zk: ZooKeeper
    private let grant: Grant
    private var progress: Progress
    private var found: [Int: Int] = [:]
    private var turn = 0

    init(_ zk: ZooKeeper, _ grant: Grant, _ progress: Progress) {
        self.zk = zk
        self.grant = grant
        self.progress = progress
    }

    /// - Parameter line: a block and its primes, or anything else.
    func answer(_ line: String) async throws -> String {
        let report = line.split(separator: " ").compactMap { Int($0) }
        if report.count == 2, report[0] >= progress.blocks { found[report[0]] = report[1] }
        let before = progress.blocks
        while let primes = found.removeValue(forKey: progress.blocks) {
            progress.blocks += 1
            progress.primes += primes
        }
        if progress.blocks > before { try await store() }
        let open = (progress.blocks..<progress.blocks + Self.window).filter { found[$0] == nil }
        turn += 1
        return "\(open[turn % open.count])"
    }

    /// Done only while this one leads, whatever it believes.
    private func store() async throws {
        var multi = Multi()
        grant.fence(&multi)
        multi.setData(progressPath, try Codec.json.encode(progress))
        try await zk.multi(multi)
    }
}

func countPrimes(inBlock block: Int) -> Int {
    let length = Progress.blockLength
    return (max(block * length, 2)..<(block + 1) * length).count { number in
        var divisor = 2
        while divisor * divisor <= number {
            if number.isMultiple(of: divisor) { return false }
            divisor += 1
        }
        return true
    }
}
