import AviaryClient
import AviaryRecipes
import Daemons
import Shared

/// Fetches pages at the pace that the master has given it, and is the master if it comes to that.
struct FetchServer: Sendable {
    private struct Pace {
        var pagesInSecond = 0
        var next = ContinuousClock.now
    }

    private let system: FetchingSystem
    private let pace = Newest(Pace())
    private let waiting = Newest(0)

    init(_ system: FetchingSystem) {
        self.system = system
    }

    func run(on address: NetworkAddress) async throws {
        try await withAnswers(on: address, fetch) { me in
            try await first(
                {
                    try await system.servers.withMembership(me, "0") { node in
                        try await node.publish(every: .milliseconds(250)) { "\(waiting.value)" }
                    }
                },
                { try await retryingWhileDenied { try await followShare(of: me) } },
                { try await retryingWhileDenied { try await system.masters(id: me).run(master) } })
        }
    }

    /// Repeats `work`. A master with a login makes its nodes private, and a new ACL causes no event.
    private func retryingWhileDenied(_ work: () async throws -> Void) async throws {
        while true {
            do {
                try await work()
                try Task.checkCancellation()
            } catch let error as ClientError where error.refusal == .noAuth {
                say("waiting, because another member's nodes are private: \(error)")
                try await Task.sleep(for: .seconds(5))
            }
        }
    }

    private func followShare(of me: String) async throws {
        // Without a share, this server fetches nothing.
        defer { pace.withLock { $0.pagesInSecond = 0 } }
        for try await shares in system.shares.updates {
            let share = shares.entries[me].flatMap { Int(String(decoding: $0, as: UTF8.self)) }
            pace.withLock { $0.pagesInSecond = share ?? 0 }
        }
    }

    /// The web is made up: page 7 links to 14 and 15, and what is no page to the first.
    private func fetch(_ page: String) async throws -> String {
        waiting.withLock { $0 += 1 }
        defer { waiting.withLock { $0 -= 1 } }
        while true {
            let turn = pace.withLock { pace -> ContinuousClock.Instant? in
                guard pace.pagesInSecond > 0 else { return nil }
                let turn = max(pace.next, .now)
                pace.next = turn + .seconds(1) / pace.pagesInSecond
                return turn
            }
            try await Task.sleep(until: turn ?? .now + .milliseconds(50), clock: .continuous)
            if turn == nil { continue }
            guard let number = Int(page), (1..<1_000_000).contains(number) else { return "1" }
            return "\(2 * number) \(2 * number + 1)"
        }
    }

    /// Divides the limit among the servers that are there, whenever either changes.
    private func master(_ grant: Grant) async throws {
        if try await system.limit.load() == nil { try await system.limit.store(60) }
        var published: [String: [UInt8]]?
        try await TreeCache.withCache(system.zk, of: "/fetcher") { cache in
            for try await _ in cache.updates {
                let servers = cache.children(of: system.servers.path).map(\.path.lastComponent)
                let limit = cache[system.limit.path].flatMap { Int($0.text) } ?? 0
                let share = Array("\(limit / max(servers.count, 1))".utf8)
                let shares = Dictionary(uniqueKeysWithValues: servers.map { ($0, share) })
                if shares == published { continue }
                // Refused if another is the master by now.
                try await system.shares.publish(shares, holding: grant.node)
                published = shares
            }
        }
    }
}
