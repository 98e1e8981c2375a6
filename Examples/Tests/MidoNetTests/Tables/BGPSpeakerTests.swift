import AviaryClient
import AviaryTesting
import Programs
import Synchronization
import Testing

@testable import MidoNet
@testable import MidoNetStorage

/// A BGP daemon that tells whether it runs.
private final class Daemon: Sendable {
    let status = Mutex<String?>(nil)
    /// How often it was asked for its status.
    let questions = Atomic(0)
    private let state = Atomic(false)

    var isRunning: Bool { state.load(ordering: .relaxed) }

    func run() async throws {
        state.store(true, ordering: .relaxed)
        defer { state.store(false, ordering: .relaxed) }
        try await untilCancelled()
    }
}

struct BGPSpeakerTests {
    private let path: Path = "/midonet/zoom/0/state/host-0/Port/p1/bgp"

    private func withSpeaker(
        repeatsItself: Bool = false, grace: Duration = .seconds(5),
        _ body: (TestingServer, ZooKeeper, Daemon) async throws -> Void
    ) async throws {
        try await TestingServer.withServer { server in
            let daemon = Daemon()
            try await Fleet.withHosts(1, server.connectString) { zk, host in
                let speaker = BGPSpeaker(
                    zk: zk, host: host, root: "/midonet", port: "p1", period: .milliseconds(20),
                    delay: .zero, grace: grace, repeatsItself: repeatsItself)
                try await speaker.run(daemon: daemon.run) {
                    daemon.questions.add(1, ordering: .relaxed)
                    return daemon.status.withLock { $0 }
                }
            } _: { sessions in
                try await ZooKeeper.withSession(server.connectString) { reader in
                    try await eventually("it is there") {
                        try await reader.exists(path) != nil
                    }
                    #expect(try await reader.getData(path).text == BGPSpeaker.notReady)
                    daemon.status.withLock { $0 = "two neighbours" }
                    try await eventually("the daemon's status is there") {
                        try await reader.getData(path).text == "two neighbours"
                    }
                }
                try await body(server, sessions[0], daemon)
            }
        }
    }

    @Test func `an unchanged status is rewritten only if the speaker is set to repeat it`()
        async throws
    {
        try await withSpeaker { _, zk, daemon in
            let version = try await zk.getData(path).stat.version
            let questions = daemon.questions.load(ordering: .relaxed)
            try await eventually("it is asked again") {
                daemon.questions.load(ordering: .relaxed) > questions + 5
            }
            #expect(try await zk.getData(path).stat.version == version)
            daemon.status.withLock { $0 = nil }
            try await eventually("it is down") {
                try await zk.getData(path).text == BGPSpeaker.notReady
            }
        }
        try await withSpeaker(repeatsItself: true) { _, zk, _ in
            let version = try await zk.getData(path).stat.version
            try await eventually("it is written again") {
                try await zk.getData(path).stat.version > version + 2
            }
        }
    }

    @Test func `the daemon survives a short disconnect and stops in a long one`() async throws {
        try await withSpeaker(grace: .seconds(1)) { server, zk, daemon in
            try server.cutOff(zk.sessionID)
            try await eventually("it has connected again") {
                zk.state == .reconnected(sameSession: true)
            }
            #expect(daemon.isRunning)
            try await server.withSessionCutOff(zk.sessionID) {
                try await eventually("the daemon is stopped") {
                    !daemon.isRunning
                }
                daemon.status.withLock { $0 = "back again" }
            }
            try await eventually("all is as before") {
                let text = try await zk.getData(path).text
                return daemon.isRunning && text == "back again"
            }
        }
    }
}
