import AviaryClient
import AviaryRecipes

#if canImport(Glibc)
    import Glibc
#else
    import Darwin
#endif

/// A line that arrives at once, also in a pipe.
private func say(_ line: some Any) {
    print(line)
    fflush(nil)
}

/// Takes part in one recipe, for tests with the recipes of others: `RecipePeer HOSTS RECIPE PATH WORD…`.
/// It prints a line for each thing that happens, and a line of input lets it go on.
@main
struct RecipePeer {
    let zk: ZooKeeper
    let path: Path
    let words: [String]

    static func main() async throws {
        let arguments = CommandLine.arguments
        guard arguments.count > 3, let recipe = recipes[arguments[2]] else {
            say("usage: RecipePeer HOSTS RECIPE PATH WORD…, with one of")
            say(recipes.keys.sorted().joined(separator: " "))
            return
        }
        var configuration = ClientConfiguration()
        if arguments[2] == "witness" { configuration.sessionTimeout = .seconds(30) }
        #if TLS
            if let ca = getenv("AVIARY_CA"), let certificate = getenv("AVIARY_CERT") {
                configuration.tls = ClientTLS(
                    authorities: .file(String(cString: ca)),
                    identity: .file(String(cString: certificate)))
            }
        #endif
        try await ZooKeeper.withSession(arguments[1], configuration: configuration) { zk in
            let peer = RecipePeer(
                zk: zk, path: Path(arguments[3]), words: Array(arguments.dropFirst(4)))
            try await recipe(peer)()
        }
        say("done")
    }

    private static let recipes: [String: @Sendable (RecipePeer) -> () async throws -> Void] = [
        "join": { $0.join }, "members": { $0.members }, "barrier": { $0.barrier },
        "close": { $0.closeBarrier }, "open": { $0.openBarrier },
        "double": { $0.doubleBarrier }, "put": { $0.put }, "take": { $0.take },
        "work": { $0.work }, "count": { $0.count }, "handover": { $0.handover },
        "announce": { $0.announce }, "transfer": { $0.transfer },
        "witness": { Witness(zk: $0.zk, path: $0.path) { say($0) }.run },
    ]

    private func word(_ index: Int) -> String { index < words.count ? words[index] : "" }
    private func number(_ index: Int) -> Int { Int(word(index)) ?? 0 }

    private var group: MemberGroup {
        let names: MemberNames =
            switch word(0) {
            case "party": .party
            case "shallow": .shallowParty
            default: .id
            }
        return MemberGroup(zk, at: path, names: names, parents: .persistent)
    }

    private func join() async throws {
        try await group.withMembership(word(1), word(2)) { _ in
            say("in")
            _ = readLine()
        }
    }

    /// ID exclusive|shared: is a member until the group has a node named `end`.
    private func announce() async throws {
        do {
            try await group.withMembership(word(0), "", isExclusive: word(1) == "exclusive") { _ in
                say("in")
                defer { say("out") }
                for try await members in group.changes
                where members.contains(where: { $0.id == "end" }) {
                    return
                }
            }
        } catch RecipeError.lockLost {
            say("lost")
        }
    }

    /// KIND: moves the data of all children while it holds a lock, and prints the number of bytes.
    private func transfer() async throws {
        let kind = Transfer.Kind(rawValue: word(0)) ?? .cache
        try await Lock(zk, at: "/lock").withLock { _ in
            say(try await Transfer(zk: zk, path: path).run(kind))
            say(zk.state == .connected ? "same connection" : "reconnected")
        }
    }

    private func members() async throws {
        say(try await group.members().map { "\($0.id)=\($0.text)" }.sorted().joined(separator: " "))
    }

    private func barrier() async throws {
        say("waits")
        try await Barrier(zk, at: path).wait()
    }

    private func closeBarrier() async throws { try await Barrier(zk, at: path).close() }
    private func openBarrier() async throws { try await Barrier(zk, at: path).open() }

    /// COUNT ROUNDS
    private func doubleBarrier() async throws {
        let barrier = DoubleBarrier(zk, at: path, count: number(0))
        for round in 0..<number(1) {
            try await barrier.run {
                say("in \(round)")
                _ = readLine()
            }
            say("out \(round)")
            _ = readLine()
        }
    }

    private var queue: DistributedQueue<String> {
        DistributedQueue(zk, at: path, layout: word(0) == "curator" ? .curator : .simple)
    }

    /// LAYOUT ITEM…
    private func put() async throws {
        for item in words.dropFirst() { try await queue.put(item) }
    }

    /// LAYOUT COUNT
    private func take() async throws {
        for _ in 0..<number(1) { say(try await queue.take()) }
    }

    /// LAYOUT COUNT LOCKS
    private func work() async throws {
        for _ in 0..<number(1) {
            try await queue.withNext(takenAt: Path(word(2))) { say($0) }
        }
    }

    /// ENCODING TIMES
    private func count() async throws {
        let encodings: [String: SharedCounter.Encoding] = [
            "int32": .int32, "int64": .int64, "text": .text,
        ]
        let counter = SharedCounter(zk, at: path, encoding: encodings[word(0)] ?? .int64)
        for _ in 0..<number(1) { try await counter.add(1) }
        say(try await counter.value())
    }

    /// COUNT. Prints two medians in microseconds.
    private func handover() async throws {
        try await ZooKeeper.withSession(CommandLine.arguments[1]) { other in
            let pair = Handover(sessions: [zk, other], path: path, rounds: number(0))
            say("notification \(Int(try await pair.notification() / .microseconds(1)))")
            say("handover \(Int(try await pair.handover() / .microseconds(1)))")
        }
    }
}
