import AviaryClient
import AviaryRecipes
import AviaryTesting
import Synchronization
import Testing

@testable import OpenNetVM
@testable import OpenNetVMDatastore

/// Sessions of one server, connected. They are long, so that a busy machine ends none, and a test that
/// counts requests sees no ping.
func withSessions<Result>(
    _ server: TestingServer, _ count: Int, _ body: ([ZooKeeper]) async throws -> Result
) async throws -> Result {
    if count == 0 { return try await body([]) }
    var configuration = ClientConfiguration()
    configuration.sessionTimeout = .seconds(300)
    return try await ZooKeeper.withSession(server.connectString, configuration: configuration) {
        zk in
        try await zk.waitUntilConnected()
        return try await withSessions(server, count - 1) { try await body([zk] + $0) }
    }
}

/// For what tells no change. A test's time limit is the limit.
func waitUntil(_ condition: () async throws -> Bool) async throws {
    while try await !condition() { try await Task.sleep(for: .milliseconds(5)) }
}

/// Traffic that changes when the test says so.
final class Load: Sendable {
    private let instances: Mutex<Double>

    /// - Parameter instances: how many it takes to handle what comes.
    init(_ instances: Double) { self.instances = Mutex(instances) }

    var value: Double { instances.withLock { $0 } }
    var traffic: Traffic { Traffic { [self] _ in value } }

    func set(_ value: Double) { instances.withLock { $0 = value } }
}

extension ZooKeeper {
    /// The children of a node and their data, read again until they fit.
    @discardableResult
    func waitForMembers(
        _ path: Path, _ fit: ([MemberGroup.Member]) -> Bool
    ) async throws -> [MemberGroup.Member] {
        for try await members in MemberGroup(self, at: path).changes where fit(members) {
            return members
        }
        throw CancellationError()
    }

    /// The data of a node's children, by name.
    func texts(below path: Path) async throws -> [String: String] {
        var texts: [String: String] = [:]
        for member in try await MemberGroup(self, at: path).members() {
            texts[member.id] = member.text
        }
        return texts
    }

    /// How many transactions there are in `body`, of anybody.
    func countTransactions(_ body: () async throws -> Void) async throws -> Int64 {
        try await sync()
        let before = lastZxid.rawValue
        try await body()
        try await sync()
        return lastZxid.rawValue - before
    }
}

extension Manager {
    init(_ zk: ZooKeeper, _ host: Host, pause: Duration = .seconds(10)) {
        self.init(registration: Registration(zk), host: host, pause: pause)
    }

    var id: String { registration.id }
}
