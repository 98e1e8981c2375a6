import AviaryCore
import AviaryServer
import AviaryWire
import NIOCore
import NIOHTTP1
import Synchronization

/// The browsers that receive live console updates through server-sent events.
final class EventSubscribers: TreeObserver {
    /// The maximum number of concurrent streams. Browsers open one per tab.
    private static let maximumStreams = 32
    /// The maximum number of distinct changes per message; further changes are only counted.
    private static let maximumChanges = 200
    /// A change with a longer path is only counted.
    private static let maximumPathBytes = 4096
    private static let gathering = TimeAmount.milliseconds(100)
    /// The longer batching interval, used after changes were skipped: at such a write rate, nobody
    /// can read the individual changes anyway.
    private static let longGathering = TimeAmount.milliseconds(500)
    private static let stateInterval = TimeAmount.seconds(1)

    /// Which changes a browser may see.
    enum Access: Sendable {
        case none
        case permitted(Reader)
        case all

        fileprivate func includes(_ audience: Audience) -> Bool {
            switch self {
            case .none: false
            case .permitted(let reader): reader.belongs(to: audience)
            case .all: true
            }
        }
    }

    private struct Change: Sendable, Hashable {
        let type: WatchEventType
        let path: ByteString
        let audience: Audience
    }

    private struct Subscriber: Sendable {
        let channel: any Channel
        /// Checked before each message, because a login may expire while its stream is open.
        let currentAccess: @Sendable () -> Access
        /// The subscriber's access as of the last message.
        var access: Access
        /// The number of this subscriber's changes that did not fit into the next message.
        var skipped = 0
        /// Whether the subscriber missed a message of changes because it was not reading.
        var isBehind = false
    }

    private struct State {
        var subscribers: [ObjectIdentifier: Subscriber] = [:]
        var changes: [(change: Change, last: Zxid, count: Int)] = []
        /// The index of each change in `changes`.
        var indices: [Change: Int] = [:]
        var isGathering = false
        var gathering = EventSubscribers.gathering
    }

    private let state = Mutex(State())
    private let monitor: Monitor

    init(_ monitor: Monitor) { self.monitor = monitor }

    // MARK: Streams

    /// Turns a connection into an event stream.
    ///
    /// - Parameter current: the server's state as one line of JSON, called once per second.
    /// - Returns: false if there are too many streams.
    func add(
        _ channel: any Channel, access: @escaping @Sendable () -> Access,
        current: @escaping @Sendable () -> String
    ) -> Bool {
        let id = ObjectIdentifier(channel)
        let subscriber = Subscriber(channel: channel, currentAccess: access, access: access())
        let (isAdmitted, isFirst) = state.withLock { state in
            if state.subscribers.count >= Self.maximumStreams { return (false, false) }
            state.subscribers[id] = subscriber
            return (true, state.subscribers.count == 1)
        }
        guard isAdmitted else { return false }
        if isFirst { monitor.observeChanges(self) }
        let ticking = channel.eventLoop.scheduleRepeatedTask(
            initialDelay: .zero, delay: Self.stateInterval
        ) { [self] _ in send(Event("state", current()), to: channel) }
        channel.closeFuture.whenComplete { [self] _ in
            ticking.cancel()
            let isLast = state.withLock { state in
                state.subscribers[id] = nil
                return state.subscribers.isEmpty
            }
            if isLast { monitor.observeChanges(nil) }
        }
        return true
    }

    /// Drops events while a browser is not reading, and afterwards notifies the browser that it
    /// missed changes.
    private func send(_ event: Event, to channel: any Channel) {
        let id = ObjectIdentifier(channel)
        guard channel.isWritable else {
            if event.isNeeded { state.withLock { $0.subscribers[id]?.isBehind = true } }
            return
        }
        let isBehind = state.withLock { state in
            defer { state.subscribers[id]?.isBehind = false }
            return state.subscribers[id]?.isBehind == true
        }
        for event in isBehind ? [Self.missed, event] : [event] {
            channel.write(HTTPServerResponsePart.body(.byteBuffer(event.text)), promise: nil)
        }
        channel.flush()
    }

    private struct Event: Sendable {
        let text: ByteBuffer
        /// Whether the event must be delivered, because later events do not supersede it.
        let isNeeded: Bool

        init(_ name: String, _ data: String, isNeeded: Bool = false) {
            text = ByteBuffer(string: "event: \(name)\ndata: \(data)\n\n")
            self.isNeeded = isNeeded
        }
    }

    private static let missed = Event("missed", "{}")

    // MARK: Changes

    func treeChanged(_ type: WatchEventType, _ path: ByteString, _ zxid: Zxid, _ audience: Audience)
    {
        let next = state.withLock { state -> (any EventLoop, TimeAmount)? in
            guard let loop = state.subscribers.values.first?.channel.eventLoop else { return nil }
            let change = Change(type: type, path: path, audience: audience)
            if !state.subscribers.values.contains(where: { $0.access.includes(audience) }) {
                // No subscriber may see this change. It still counts against the core's rate limit
                // on reported changes, so schedule `publish` anyway, which resets that limit.
            } else if let index = state.indices[change] {
                state.changes[index].last = zxid
                state.changes[index].count += 1
            } else if state.changes.count < Self.maximumChanges,
                path.bytes.count <= Self.maximumPathBytes
            {
                state.indices[change] = state.changes.count
                state.changes.append((change, last: zxid, count: 1))
            } else if type != .nodeChildrenChanged {
                for index in state.subscribers.indices
                where state.subscribers.values[index].access.includes(audience) {
                    state.subscribers.values[index].skipped += 1
                }
            }
            if state.isGathering { return nil }
            state.isGathering = true
            return (loop, state.gathering)
        }
        if let (loop, time) = next { loop.scheduleTask(in: time) { self.publish() } }
    }

    private func publish() {
        let leftOut = monitor.renewObservedChanges()
        let (subscribers, changes) = state.withLock { state in
            defer {
                let isFull = leftOut > 0 || state.changes.count == Self.maximumChanges
                state.gathering = isFull ? Self.longGathering : Self.gathering
                state.changes = []
                state.indices = [:]
                for id in state.subscribers.keys { state.subscribers[id]?.skipped = 0 }
                state.isGathering = false
            }
            return (state.subscribers, state.changes)
        }
        for (id, subscriber) in subscribers {
            let access = subscriber.currentAccess()
            state.withLock { $0.subscribers[id]?.access = access }
            if case .none = access { continue }
            let visible = changes.filter { access.includes($0.change.audience) }
            if let event = Self.event(visible, more: subscriber.skipped + leftOut) {
                send(event, to: subscriber.channel)
            }
        }
    }

    private static func event(_ changes: [(change: Change, last: Zxid, count: Int)], more: Int)
        -> Event?
    {
        if changes.isEmpty && more == 0 { return nil }
        let list = AdminJSON.array(
            changes.map { change, last, count in
                .object([
                    ("type", .string(change.type.consoleName)), ("path", .string("\(change.path)")),
                    ("zxid", .string("\(last)")), ("times", .number(count)),
                ])
            })
        return Event(
            "change", AdminJSON.object([("changes", list), ("more", .number(more))]).line,
            isNeeded: true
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
