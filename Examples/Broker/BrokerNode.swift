import AviaryClient
import AviaryRecipes
import Daemons
import Shared

/// One broker: stands in line for each topic, and answers for those that it has.
///
/// Takes lines: `publish TOPIC MESSAGE`, `read TOPIC NUMBER`, and from other brokers `copy`.
struct BrokerNode: Sendable {
    private let domain: BrokerDomain
    private let topics: Newest<[String: Topic]>

    init(_ domain: BrokerDomain, _ topics: Newest<[String: Topic]>) {
        self.domain = domain
        self.topics = topics
    }

    func run(on address: NetworkAddress) async throws {
        try await withAnswers(on: address, answer) { me in
            try await first(
                { _ = try await domain.shutdown.whenStored() },
                {
                    try await domain.brokers.withMembership(me) { node in
                        try await node.publish(every: .milliseconds(500), load)
                    }
                },
                { try await standInLines(me) })
        }
    }

    private func load() async -> String {
        var count = 0
        for topic in topics.value.values where await topic.isLed { count += 1 }
        return "\(count) topics"
    }

    private func answer(_ line: String) async throws -> String {
        let words = line.split(separator: " ", maxSplits: 2).map(String.init)
        guard words.count == 3 else { return "publish TOPIC MESSAGE, or read TOPIC NUMBER" }
        let topic = topic(words[1])
        switch words[0] {
        case "publish": return try await topic.publish(words[2])
        case "read": return await topic.read(Int(words[2]) ?? 0)
        case "copy": return await topic.copy(words[2])
        default: return "there is no \(words[0])"
        }
    }

    private func topic(_ name: String) -> Topic {
        topics.withLock { topics in
            let topic = topics[name] ?? Topic(name)
            topics[name] = topic
            return topic
        }
    }

    /// In the line of each topic, also of those that come later.
    private func standInLines(_ me: String) async throws {
        try await domain.zk.ensurePath("/broker/topics")
        try await TreeCache.withCache(domain.zk, of: "/broker/topics", extent: .children) { cache in
            let topics = cache.updates.map { $0.snapshot.nodes.keys.map(\.lastComponent) }
            try await forEach(in: topics) { name in
                while true {
                    do {
                        try await domain.line(of: name, me).run { try await lead(name, $0) }
                    } catch RecipeError.lockLost {
                        // It was out of reach for a moment, and is the last in line now.
                    }
                }
            }
        }
    }

    private func lead(_ name: String, _ grant: Grant) async throws {
        try await domain.migration.wait()
        let topic = topic(name)
        let line = domain.line(of: name)
        // The second in line is to have all messages, whoever that is.
        try await TreeCache.withCache(domain.zk, of: line.path, extent: .children) { cache in
            for try await _ in cache.updates {
                let backup = try await line.participants().dropFirst().first?.text
                try await topic.lead(grant, backup: backup)
            }
        }
    }
}
