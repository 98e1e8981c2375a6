import TestSupport
import Testing

@testable import AviaryServer

@Suite(.sessions)
struct FairQueueTests {
    /// Clients that always want another turn, each at its own cost.
    private struct Flood {
        var queue = FairQueue<Int>(maximumCharge: 1000)
        var accounts: [FairQueue<Int>.Account]
        let costs: [Int]

        init(costs: [Int]) {
            self.costs = costs
            accounts = costs.map { _ in .init() }
        }

        mutating func join(_ client: Int) { queue.enqueue(client, accounts[client]) }

        mutating func turns(_ count: Int) -> [Int] {
            (0..<count).compactMap { _ in
                guard let client = queue.dequeue() else { return nil }
                queue.charge(costs[client], to: &accounts[client])
                join(client)
                return client
            }
        }
    }

    @Test func `clients get equal work, not equal turns`() {
        var flood = Flood(costs: [10, 100])
        flood.join(0)
        flood.join(1)
        #expect(flood.turns(1100).count { $0 == 1 } == 100)
    }

    @Test func `a quiet client is served ahead of 50 flooding clients`() {
        var flood = Flood(costs: (0..<50).map { 500 + $0 } + [1])
        for client in 0..<50 { flood.join(client) }
        _ = flood.turns(325)
        flood.join(50)
        #expect(flood.turns(1) == [50])
    }

    /// Equal turns begin at the same virtual time, so by start times the quiet client would wait for a whole round.
    @Test func `a quiet client is repeatedly served ahead of floods of equal cost`() {
        var flood = Flood(costs: [Int](repeating: 500, count: 50) + [1])
        for client in 0..<50 { flood.join(client) }
        _ = flood.turns(110)
        flood.join(50)
        #expect(flood.turns(3) == [50, 50, 50])
    }

    @Test func `idle time earns no credit`() {
        var flood = Flood(costs: [100, 100])
        flood.join(0)
        _ = flood.turns(1000)
        flood.join(1)
        #expect(flood.turns(10).count { $0 == 0 } >= 4)
    }

    @Test func `a huge request delays its client's next turn for a bounded time`() {
        var flood = Flood(costs: [1_000_000, 100])
        flood.join(0)
        flood.join(1)
        #expect(flood.turns(12).count { $0 == 0 } == 2)
    }
}
