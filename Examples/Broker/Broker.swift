import ArgumentParser
import AviaryClient
import AviaryRecipes
import Daemons
import Shared

/// A message broker: each topic has two copies on different brokers.
@main
struct Broker: AsyncParsableCommand {
    @OptionGroup var daemon: Daemon
    @OptionGroup var listen: ListenOption

    func run() async throws {
        let isAlone = daemon.server == nil
        // What a broker has stored outlives its session.
        let copies = (1...4).map { _ in Newest<[String: Topic]>([:]) }
        try await daemon.run(copies.count) { zk, number in
            let domain = BrokerDomain(zk)
            if isAlone, number == 4 { return try await chat(domain) }
            try await BrokerNode(domain, copies[number - 1]).run(
                on: listen.address(ofMember: number))
        } show: { zk in
            var screen = Screen()
            let domain = BrokerDomain(zk)
            try await TreeCache.withCache(zk, of: "/broker") { cache in
                for try await _ in cache.updates {
                    var lines = try await domain.brokers.members().map { "\($0.id): \($0.text)" }
                    for topic in try await domain.topics() {
                        let copies = try await domain.line(of: topic).participants().prefix(2)
                        lines.append("\(topic): \(copies.map(\.text).joined(separator: ", then "))")
                    }
                    screen.show(lines)
                }
            }
        }
    }
}

/// Something to see: a message now and then on three topics.
private func chat(_ domain: BrokerDomain) async throws {
    for topic in ["news", "sport", "weather"] { try await domain.open(topic) }
    for number in 1... {
        for topic in ["news", "sport", "weather"] {
            try await domain.publish("message \(number)", on: topic)
        }
        try await Task.sleep(for: .milliseconds(250))
    }
}

/// What the brokers and their clients know of each other.
///
/// - `/broker/nodes/<broker>`, ephemeral: its load
/// - `/broker/topics/<topic>`: a line of brokers. The first has the topic, the second the other copy.
/// - `/broker/shutdown`: when it is there, all brokers end
/// - `/broker/migration_prohibited`: while it is there, nobody takes over a topic
struct BrokerDomain: Sendable {
    let zk: ZooKeeper
    let brokers: MemberGroup

    init(_ zk: ZooKeeper) {
        self.zk = zk
        brokers = MemberGroup(zk, at: "/broker/nodes")
    }

    var shutdown: ConfigurationNode<String> { ConfigurationNode(zk, at: "/broker/shutdown") }
    var migration: Barrier { Barrier(zk, at: "/broker/migration_prohibited") }

    func line(of topic: String, _ broker: String? = nil) -> LeaderLatch {
        LeaderLatch(zk, at: "/broker/topics" / topic, id: broker)
    }

    func topics() async throws -> [String] {
        try await zk.ensurePath("/broker/topics")
        return try await zk.getChildren("/broker/topics").sorted()
    }

    func open(_ topic: String) async throws {
        try await zk.ensurePath("/broker/topics" / topic)
    }

    /// Returns when both copies have the message. It may be there twice if a broker failed meanwhile.
    func publish(_ message: String, on topic: String) async throws {
        _ = try await ask("publish \(topic) \(message)", on: topic) { $0.hasPrefix("stored") }
    }

    /// The message with this number, as soon as there is one.
    func message(_ number: Int, of topic: String) async throws -> String {
        let answer = try await ask("read \(topic) \(number)", on: topic) {
            $0.hasPrefix("message ")
        }
        return String(answer.dropFirst("message ".count))
    }

    /// Asks whoever has the topic, until the answer is of use.
    private func ask(
        _ question: String, on topic: String, until isUseful: (String) -> Bool
    ) async throws -> String {
        while true {
            if let broker = try await line(of: topic).participants().first,
                let answer = try await askInTime(broker.text, question), isUseful(answer)
            {
                return answer
            }
            try await Task.sleep(for: .milliseconds(20))
        }
    }
}

/// Who is paused takes questions and answers none.
func askInTime(_ broker: String, _ question: String) async throws -> String? {
    try await first(
        { try await ask(broker, question) },
        {
            try await Task.sleep(for: .seconds(1))
            return nil
        })
}
