import Synchronization

/// The server lists that this process has connected to. These lists are known to be correct, so
/// later sessions wait for their servers indefinitely, and a program that renews expired sessions
/// survives any outage.
enum ProvenServers {
    private static let lists = Mutex<Set<[Host]>>([])

    static func add(_ hosts: [Host]) {
        lists.withLock { _ = $0.insert(hosts) }
    }

    static func contain(_ hosts: [Host]) -> Bool { lists.withLock { $0.contains(hosts) } }
}
