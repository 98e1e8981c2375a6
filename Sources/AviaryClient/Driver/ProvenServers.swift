import Synchronization

/// The server lists that this process has connected to. Such a list is known to be correct, so
/// later sessions that use it have no timeout for their first connection. A program that replaces
/// its expired sessions therefore survives an outage of any length.
enum ProvenServers {
    private static let lists = Mutex<Set<[Host]>>([])

    static func add(_ hosts: [Host]) {
        lists.withLock { _ = $0.insert(hosts) }
    }

    static func contain(_ hosts: [Host]) -> Bool { lists.withLock { $0.contains(hosts) } }
}
