package import AviaryCore
import AviaryWire

/// A slow request in a load report.
package struct SlowEntry: Hashable, Codable, Sendable {
    /// When it was answered, in milliseconds since 1970; the time of the report if it is pending.
    package var time: Int64
    package var member: String?
    package var client: LoadClient
    package var operation: String
    package var path: String?
    package var requestBytes = 0
    package var replyBytes = 0
    package var zxid: String?
    package var waits: Waits
    /// The longest of `waits`.
    package var cause: WaitCause
    package var pending = false
}

extension SlowEntry {
    init(_ request: SlowRequest, isPending: Bool, in reading: LoadReading) {
        self.init(
            time: request.wallMilliseconds, client: LoadClient(request.source, in: reading),
            operation: request.operation.map { "\($0)" } ?? "write",
            path: request.path.isEmpty ? nil : String(decoding: request.path, as: UTF8.self),
            requestBytes: request.requestBytes, replyBytes: request.replyBytes,
            zxid: request.zxid.map { "\($0)" }, waits: request.waits, cause: request.waits.longest,
            pending: isPending)
    }
}

extension Sequence<SlowEntry> {
    /// The request that best explains a stall. The disk and the quorum come first, since other
    /// requests queue up behind those that wait for them.
    package var worst: SlowEntry? {
        func weight(_ entry: SlowEntry) -> Int {
            let factor = entry.cause == .disk ? 3 : entry.cause == .quorum ? 2 : 1
            return factor * Int(entry.waits.total)
        }
        return self.max { weight($0) < weight($1) }
    }
}

extension WaitCause {
    /// Completes "waited for".
    package var phrase: String {
        switch self {
        case .admission: "admission"
        case .tenantLimit: "its tenant's limit"
        case .earlierRequests: "earlier requests"
        case .disk: "the disk"
        case .quorum: "the quorum"
        case .socket: "its own socket"
        }
    }

    /// Whether the client's own behaviour causes the wait.
    package var isCausedByClient: Bool { self == .tenantLimit || self == .socket }
}
