import Testing

@testable import MidoNet
@testable import MidoNetStorage

/// The scheduler's decisions for one container, without servers and without waiting.
struct ContainerPlacementTests {
    private let start = ContinuousClock.now

    private func at(_ seconds: Int) -> ContinuousClock.Instant { start + .seconds(seconds) }

    /// Hosts that would take the container; the first that is not excluded is chosen.
    private func sight(
        _ hosts: [String], host: String? = nil, isRunning: Bool = false
    ) -> ContainerPlacement.Sight {
        ContainerPlacement.Sight(
            host: host, isHostThere: host.map(hosts.contains) ?? false, isRunning: isRunning
        ) { excluded in hosts.first { !excluded.contains($0) } }
    }

    @Test func `a host that does not start the container in time is temporarily excluded`() {
        var placement = ContainerPlacement(limits: .init())
        #expect(placement.look(sight(["a", "b"]), at: at(0)) == "a")
        #expect(placement.look(sight(["a", "b"], host: "a"), at: at(0)) == "a")
        #expect(placement.next == at(10))
        #expect(placement.look(sight(["a", "b"], host: "a"), at: at(9)) == "a")
        #expect(placement.look(sight(["a", "b"], host: "a"), at: at(10)) == "b")
        #expect(placement.look(sight(["a", "b"], host: "b"), at: at(10)) == "b")
        #expect(placement.look(sight(["a"], host: "b"), at: at(39)) == nil)
        #expect(placement.look(sight(["a"]), at: at(39)) == nil)
        #expect(placement.look(sight(["a"]), at: at(40)) == "a")
    }

    @Test func `placement without a host is retried ten times, then when a host appears`() {
        var placement = ContainerPlacement(limits: .init())
        var times: [Int] = []
        var time = start
        while placement.look(sight([]), at: time) == nil, let next = placement.next {
            times.append(Int((next - start).components.seconds))
            time = next
        }
        #expect(times == (1...10).map { $0 * 15 })
        #expect(placement.look(sight(["a"]), at: at(1000)) == "a")
    }

    @Test func `a container is reassigned immediately when its host disappears`() {
        var placement = ContainerPlacement(limits: .init())
        #expect(placement.look(sight(["a", "b"], host: "a", isRunning: true), at: at(0)) == "a")
        #expect(placement.state == .up("a") && placement.next == nil)
        #expect(placement.look(sight(["b"], host: "a", isRunning: true), at: at(1)) == "b")
    }

    @Test func `a container that was assigned externally stays on that host`() {
        var placement = ContainerPlacement(limits: .init())
        #expect(placement.look(sight(["a", "b"], host: "b", isRunning: true), at: at(0)) == "b")
        #expect(placement.look(sight(["a", "b"], host: "a"), at: at(50)) == "a")
        #expect(placement.state == .scheduled("a", until: at(60)))
        #expect(placement.look(sight(["a", "b"], host: "a", isRunning: true), at: at(55)) == "a")
        #expect(placement.look(sight(["a", "b"], host: "a"), at: at(70)) == "a")
        #expect(placement.state == .scheduled("a", until: at(80)))
    }
}
