package import AviaryWire
import NIOCore

/// The client that caused some load. A writer on another member has only a session, and a closed
/// connection has everything else.
package struct LoadSource: Hashable, Sendable {
    package var session = SessionID.none
    package var host: ByteString?
    package var identities: [Identity] = []
}

extension LoadSource {
    /// A caller without a session.
    package init(_ remote: RemoteAddress, _ identities: [Identity]) {
        self.init(host: remote.host, identities: identities)
    }
}

/// The load since the last `LoadReading`, except for the counts of open connections, which each
/// keep their own.
struct LoadMeter: ~Copyable, Sendable {
    static let maximumSources = 4096

    var sampler: RequestSampler
    var slow: SlowRequestLog
    var syncs = SyncTimeline()
    /// The counts of closed connections, and of the watch events that each session has fired.
    private var detached: [(source: LoadSource, counts: LoadCounts)] = []
    private var positions: [LoadSource: Int] = [:]

    init(_ settings: ServerSettings, seed: UInt64) {
        sampler = RequestSampler(seed: seed)
        slow = SlowRequestLog(thresholdMilliseconds: settings.slowRequestThresholdMilliseconds)
    }

    /// Sources beyond `maximumSources` share one anonymous entry.
    mutating func add(_ counts: LoadCounts, to source: LoadSource) {
        if let position = positions[source] { return detached[position].counts.add(counts) }
        if detached.count >= Self.maximumSources, source != LoadSource() {
            return add(counts, to: LoadSource())
        }
        positions[source] = detached.count
        detached.append((source, counts))
    }

    /// Charges watch events to the write that fired them.
    mutating func add(events: Int, byteCount: Int, at path: RawSpan, firedBy session: SessionID) {
        if events == 0 { return }
        var counts = LoadCounts(work: events * Work.event)
        counts.events = events
        let source = LoadSource(session: session)
        add(counts, to: source)
        counts.bytesOut = byteCount
        if sampler.selects(work: counts.work) {
            sampler.add(counts, .notification, at: path, by: source)
        }
    }

    mutating func takeDetached() -> [(source: LoadSource, counts: LoadCounts)] {
        positions = [:]
        return exchange(&detached, with: [])
    }
}

extension Connection {
    /// The stage of a request that is being sampled.
    enum Stage {
        case handshake
        case request
        /// The reply to a read that was parked, and was counted as a request then.
        case reply
    }

    var loadSource: LoadSource {
        LoadSource(session: session, host: remote.host, identities: identities)
    }

    /// Counts a turn.
    @inline(__always)
    mutating func count(requests: Int, byteCount: Int, work: Int) {
        statistics.received &+= requests
        load.requests &+= requests
        load.bytesIn &+= byteCount
        load.work &+= work
    }

    /// Records a request that the sampler has selected. Its reply, if any, begins at `start`.
    @inline(never)
    mutating func sample(
        _ stage: Stage, _ frame: RawSpan, work: Int, reply: inout ByteBuffer, from start: Int,
        _ context: inout StepContext
    ) {
        let label = RequestLabel(
            frame, isHandshake: stage == .handshake, using: &context.load.sampler.random)
        var counts = LoadCounts(work: work, bytesOut: reply.writerIndex - start)
        let (lengthBytes, errorOffset) = (4, 16)
        if stage != .reply {
            (counts.requests, counts.bytesIn) = (1, lengthBytes + frame.byteCount)
        }
        if stage == .handshake {
            counts.connects = 1
        } else if reply.getInteger(at: start + errorOffset, as: Int32.self) ?? 0 != 0 {
            counts.errors = 1
        }
        context.load.sampler.add(
            counts, label.operation, at: frame.extracting(label.path), by: loadSource)
    }
}

extension LoadCounts {
    static var newConnection: LoadCounts {
        var counts = LoadCounts(work: Work.connection)
        counts.connects = 1
        return counts
    }
}
