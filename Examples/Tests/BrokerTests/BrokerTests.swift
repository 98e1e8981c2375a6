import AviaryClient
import AviaryRecipes
import AviaryTesting
import Glibc
import Programs
import Shared
import Testing

@testable import Broker

/// The message broker of the ZooKeeper paper.
@Suite(.timeLimit(.minutes(1)))
struct BrokerTests {
    private func withBrokers(
        _ body: (BrokerDomain, [Program]) async throws -> Void
    ) async throws {
        try await withServer { server, zk in
            let domain = BrokerDomain(zk)
            try await domain.open("news")
            let arguments = Array(repeating: ["--server", server.connectString], count: 3)
            try await Program.withPrograms("Broker", arguments) { brokers in
                try await eventually("all are in line") {
                    try await domain.line(of: "news").participants().count == 3
                }
                try await body(domain, brokers)
            }
        }
    }

    private func first(_ domain: BrokerDomain, _ brokers: [Program]) async throws -> Program {
        let first = try await domain.line(of: "news").participants().first?.text ?? ""
        return try #require(brokers.first { $0.isMember(first) })
    }

    @Test(arguments: [SIGKILL, SIGSTOP])
    func `published messages survive the shutdown of one broker and the failure of another`(
        signal: Int32
    ) async throws {
        try await withBrokers { domain, brokers in
            var published: [String] = []
            for (round, signal) in [SIGINT, signal].enumerated() {
                for message in ["one \(round)", "two \(round)"] {
                    try await domain.publish(message, on: "news")
                    published.append(message)
                }
                try await first(domain, brokers).send(signal)
            }
            // One may be there twice, if its broker was lost between storing it and saying so.
            var number = 0
            for message in published {
                while try await domain.message(number, of: "news") != message { number += 1 }
            }
        }
    }

    @Test func `a topic has no failover while migration is off, and a shutdown stops all brokers`()
        async throws
    {
        try await withBrokers { domain, brokers in
            try await domain.publish("one", on: "news")
            try await domain.migration.close()
            let old = try await first(domain, brokers)
            old.kill()
            try await eventually("another is the first") {
                try await first(domain, brokers).pid != old.pid
            }
            let next = try #require(try await domain.line(of: "news").participants().first)
            #expect(try await askInTime(next.text, "read news 0") == "another broker has news")
            try await domain.migration.open()
            #expect(try await domain.message(0, of: "news") == "one")

            try await domain.shutdown.store("for the night")
            for try await members in domain.brokers.changes where members.isEmpty { break }
        }
    }
}
