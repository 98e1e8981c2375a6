import AviaryClient

/// The shell's watches in one session. Reports each event once, and reports removed watches.
@ShellActor
final class ShellWatches {
    enum Kind: Int, CaseIterable {
        case data
        case children
        case persistent
        case recursive

        var isOneShot: Bool { self == .data || self == .children }
    }

    private struct Key: Hashable {
        let kind: Kind
        let path: Path
    }

    private struct Entry {
        let number: Int
        let watch: Watch
    }

    private struct Printed {
        let event: WatchEvent
        /// The value of `nextNumber` when the event was printed. Only watches with lower numbers
        /// existed then, so only they can report the same event. `reporters` holds the numbers of
        /// the watches that have already reported it.
        let newest: Int
        var reporters: Set<Int>
    }

    /// A notification to print: a change to a node, or the removal of watches of one kind.
    struct News {
        let type: WatchEvent.Kind?
        let removed: Kind?
        let path: Path
        let zxid: Zxid?
    }

    private let jobs: BackgroundJobs
    private let notify: (News) -> Void
    private var entries: [Key: Entry] = [:]
    private var nextNumber = 0
    /// The last printed event for each path and event type.
    private var printed: [WatchEvent: Printed] = [:]

    init(_ jobs: BackgroundJobs, notify: @escaping (News) -> Void) {
        self.jobs = jobs
        self.notify = notify
    }

    func has(_ kind: Kind, _ path: Path) -> Bool {
        entries[Key(kind: kind, path: path)] != nil
    }

    func add(_ kind: Kind, _ watch: Watch) {
        // The server keeps one watch per kind and path, and ZooKeeper's shell does the same.
        if has(kind, watch.path) { return }
        let number = nextNumber
        nextNumber += 1
        let key = Key(kind: kind, path: watch.path)
        entries[key] = Entry(number: number, watch: watch)
        jobs.start { [self] in
            do throws(ClientError) {
                for try await event in watch { took(event, key, number) }
            } catch {
                // Ignored, because the session's state change reports the error.
            }
        }
    }

    private func took(_ event: WatchEvent, _ key: Key, _ number: Int) {
        guard entries[key]?.number == number else { return }
        if key.kind.isOneShot { entries[key] = nil }
        // ZooKeeper's shells re-register watches silently after a reconnect.
        if event.kind == .resync || !isNew(event, from: number) { return }
        notify(News(type: event.kind, removed: nil, path: event.path, zxid: event.zxid))
    }

    /// Whether no other watch has already reported this event. One change can trigger several
    /// watches.
    private func isNew(_ event: WatchEvent, from number: Int) -> Bool {
        let key = WatchEvent(kind: event.kind, path: event.path)
        if var last = printed[key], number < last.newest, !last.reporters.contains(number),
            last.event.zxid == event.zxid
        {
            last.reporters.insert(number)
            printed[key] = last
            return false
        }
        printed[key] = Printed(event: event, newest: nextNumber, reporters: [number])
        return true
    }

    /// Removes watches, and reports the removal as ZooKeeper's client does.
    func remove(_ kinds: [Kind], _ path: Path) {
        var removedKinds = Kind.allCases.filter { kinds.contains($0) && has($0, path) }
        for kind in removedKinds {
            entries.removeValue(forKey: Key(kind: kind, path: path))?.watch.cancel()
        }
        // Both kinds have the same event name, so report only one.
        if removedKinds.suffix(2) == [.persistent, .recursive] { removedKinds.removeLast() }
        for kind in removedKinds { notify(News(type: nil, removed: kind, path: path, zxid: nil)) }
    }
}

extension ShellWatches.News {
    /// The type of ZooKeeper's `WatchedEvent`.
    var zooKeeperName: String { type?.zooKeeperName ?? removed?.removalName ?? "None" }
}

extension ShellWatches.Kind {
    fileprivate var removalName: String {
        switch self {
        case .data: "DataWatchRemoved"
        case .children: "ChildWatchRemoved"
        case .persistent, .recursive: "PersistentWatchRemoved"
        }
    }
}

extension WatchEvent.Kind {
    /// The type of ZooKeeper's `WatchedEvent`; nil for a kind that ZooKeeper does not have.
    fileprivate var zooKeeperName: String? {
        switch self {
        case .created: "NodeCreated"
        case .deleted: "NodeDeleted"
        case .dataChanged: "NodeDataChanged"
        case .childrenChanged: "NodeChildrenChanged"
        case .resync: nil
        }
    }
}
