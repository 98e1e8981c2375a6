import AviaryCore
import AviaryServer
import AviaryWire
import NIOCore
import NIOHTTP1
import Synchronization

/// The browsers that show the console, which hear of changes as they happen, by server-sent events.
final class EventSubscribers: TreeObserver {
    /// Streams at one time; browsers open one for each tab.
    private static let mostStreams = 32
    /// Different changes of one message; writes that are more are only counted.
    private static let mostChanges = 200
    /// A change with a longer path is only counted.
    private static let maximumPathBytes = 4096
    private static let gathering = TimeAmount.milliseconds(100)
    /// After changes that were only counted: nobody reads so many one by one.
    private static let longGathering = TimeAmount.milliseconds(500)
    private static let stateInterval = TimeAmount.seconds(1)

    private struct Change: Sendable, Hashable {
        let type: WatchEventType
        let path: ByteString
        let isPublic: Bool
    }

    private struct State {
        /// With those that hear of no changes.
        var streams = 0
        /// Those that hear of changes.
        var channels: [ObjectIdentifier: any Channel] = [:]
        /// Those that also hear of nodes that are not public.
        var administrators: Set<ObjectIdentifier> = []
        /// Those that did not take a message of changes, as they had not read the ones before.
        var behind: Set<ObjectIdentifier> = []
        var changes: [(change: Change, last: Zxid, count: Int)] = []
        /// Where each of them is.
        var indices: [Change: Int] = [:]
        var skipped = 0
        var isGathering = false
        var gathering = EventSubscribers.gathering
    }

    private let state = Mutex(State())
    private let monitor: Monitor

    init(_ monitor: Monitor) { self.monitor = monitor }

    // MARK: Streams

    /// Makes a connection a stream of events.
    ///
    /// - Parameters:
    ///   - hearsChanges: of nodes, besides the server's state.
    ///   - current: the server's state as one line of JSON, asked for each second.
    /// - Returns: false if there are too many.
    func add(
        _ channel: any Channel, hearsChanges: Bool, hearsAll: Bool = false,
        current: @escaping @Sendable () -> String
    ) -> Bool {
        let (isAdmitted, isFirst) = state.withLock { state in
            if state.streams >= Self.mostStreams { return (false, false) }
            state.streams += 1
            guard hearsChanges else { return (true, false) }
            state.channels[ObjectIdentifier(channel)] = channel
            if hearsAll { state.administrators.insert(ObjectIdentifier(channel)) }
            return (true, state.channels.count == 1)
        }
        guard isAdmitted else { return false }
        if isFirst { monitor.observeChanges(self) }
        let ticking = channel.eventLoop.scheduleRepeatedTask(
            initialDelay: .zero, delay: Self.stateInterval
        ) { [self] _ in send(Event("state", current()), to: channel) }
        channel.closeFuture.whenComplete { [self] _ in
            ticking.cancel()
            let isLast = state.withLock { state in
                state.streams -= 1
                state.administrators.remove(ObjectIdentifier(channel))
                state.behind.remove(ObjectIdentifier(channel))
                let heard = state.channels.removeValue(forKey: ObjectIdentifier(channel)) != nil
                return heard && state.channels.isEmpty
            }
            if isLast { monitor.observeChanges(nil) }
        }
        return true
    }

    /// A browser that does not read gets nothing more until it has, and then hears that it has missed changes.
    private func send(_ event: Event, to channel: any Channel) {
        let id = ObjectIdentifier(channel)
        guard channel.isWritable else {
            if event.isNeeded {
                state.withLock { if $0.channels[id] != nil { $0.behind.insert(id) } }
            }
            return
        }
        let isBehind = state.withLock { $0.behind.remove(id) != nil }
        for event in isBehind ? [Self.missed, event] : [event] {
            channel.write(HTTPServerResponsePart.body(.byteBuffer(event.text)), promise: nil)
        }
        channel.flush()
    }

    /// Made once for all who hear of it.
    private struct Event: Sendable {
        let text: ByteBuffer
        /// Whether no later event says the same.
        let isNeeded: Bool

        init(_ name: String, _ data: String, isNeeded: Bool = false) {
            text = ByteBuffer(string: "event: \(name)\ndata: \(data)\n\n")
            self.isNeeded = isNeeded
        }
    }

    private static let missed = Event("missed", "{}")

    // MARK: Changes

    func treeChanged(_ type: WatchEventType, _ path: ByteString, _ zxid: Zxid, isPublic: Bool) {
        let next = state.withLock { state -> (any EventLoop, TimeAmount)? in
            if state.channels.isEmpty { return nil }
            let change = Change(type: type, path: path, isPublic: isPublic)
            if !isPublic && state.administrators.isEmpty {
                // Nobody hears of it, but it has used up room that only the next message renews.
            } else if let index = state.indices[change] {
                state.changes[index].last = zxid
                state.changes[index].count += 1
            } else if state.changes.count < Self.mostChanges,
                path.bytes.count <= Self.maximumPathBytes
            {
                state.indices[change] = state.changes.count
                state.changes.append((change, last: zxid, count: 1))
            } else if type != .nodeChildrenChanged {
                state.skipped += 1
            }
            if state.isGathering { return nil }
            state.isGathering = true
            return state.channels.values.first.map { ($0.eventLoop, state.gathering) }
        }
        if let (loop, time) = next { loop.scheduleTask(in: time) { self.publish() } }
    }

    private func publish() {
        let leftOut = monitor.renewObservedChanges()
        let (channels, changes, skipped) = state.withLock { state in
            defer {
                let isFull = leftOut > 0 || state.changes.count == Self.mostChanges
                state.gathering = isFull ? Self.longGathering : Self.gathering
                state.changes = []
                state.indices = [:]
                state.skipped = 0
                state.isGathering = false
            }
            return (Array(state.channels.values), state.changes, state.skipped)
        }
        let administrators = state.withLock { $0.administrators }
        let all = Self.event(changes, more: skipped + leftOut)
        let open = Self.event(changes.filter(\.change.isPublic), more: skipped + leftOut)
        for channel in channels {
            if let event = administrators.contains(ObjectIdentifier(channel)) ? all : open {
                send(event, to: channel)
            }
        }
    }

    private static func event(_ changes: [(change: Change, last: Zxid, count: Int)], more: Int)
        -> Event?
    {
        if changes.isEmpty && more == 0 { return nil }
        let list = JSON.array(
            changes.map { change, last, count in
                .object([
                    ("type", .string(change.type.consoleName)), ("path", .string("\(change.path)")),
                    ("zxid", .string("\(last)")), ("times", .number(count)),
                ])
            })
        return Event(
            "change", JSON.object([("changes", list), ("more", .number(more))]).line, isNeeded: true
        )
    }
}

extension WatchEventType {
    fileprivate var consoleName: String {
        switch self {
        case .nodeCreated: "created"
        case .nodeDeleted: "deleted"
        case .nodeDataChanged: "changed"
        case .nodeChildrenChanged: "children"
        }
    }
}
