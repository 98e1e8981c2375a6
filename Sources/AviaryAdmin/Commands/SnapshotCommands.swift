import AviaryConfiguration
import AviaryCore
import AviaryServer
import AviaryStorage
import AviarySystem
import AviaryWire
import NIOCore
import NIOHTTP1
import Synchronization

/// Apache's commands `snapshot` and `restore`, for administrators only.
///
/// Source: SnapshotCommand and RestoreCommand, ZooKeeper 3.9.5. Deviation: in Apache, anyone who
/// can reach the port is an administrator, unless the ACL of `/` was changed.
final class SnapshotCommands: Sendable {
    /// The limit on concurrent downloads. Each download pins a snapshot of the tree in memory while
    /// it is sent.
    static let maximumDownloads = 2
    /// How long to wait for a snapshot to reach the disk, in milliseconds. Bounded by how long
    /// browsers and curl tolerate an idle connection.
    private static let maximumWait: Int64 = 20_000
    private static let lookInterval = TimeAmount.milliseconds(100)

    let monitor: Monitor
    let configuration: ConfigurationText
    /// When the last snapshot was asked for, in monotonic milliseconds.
    private let lastTaken = Mutex<Int64?>(nil)

    init(_ monitor: Monitor) {
        self.monitor = monitor
        configuration = monitor.configuration
    }

    static func answer(
        _ command: String, _ status: HTTPResponseStatus, _ error: String?,
        headers: [(String, String)] = []
    ) -> AdminResponse {
        var response = AdminResponse.command(command, error: error, status: status)
        response.headers = headers
        return response
    }

    // MARK: Snapshots

    func snapshot(_ request: AdminRequest) -> AdminResponse {
        let admin = configuration.configuration.admin
        let now = Clock.now.monotonicMilliseconds
        let isTooSoon = lastTaken.withLock { last in
            if let last, now - last < Int64(admin.rateLimitMilliseconds) { return true }
            last = now
            return false
        }
        if isTooSoon {
            monitor.count { $0.snapshotsRefused += 1 }
            return Self.answer("snapshot", .tooManyRequests, nil)
        }
        monitor.audit(.snapshot, by: request.principal.caller, isSuccess: true)
        // Parsed as Java parses a boolean.
        let streams = request.value("streaming").map { $0.lowercased() == "true" } ?? true
        return streams ? download : .later { loop in self.takeSnapshot(on: loop) }
    }

    private var download: AdminResponse {
        let tree = monitor.read { $0.tree.snapshot }
        let size = SnapshotContent(tree).byteCount
        var response = AdminResponse(
            stream: .snapshot(
                { [monitor] in SnapshotContent(monitor.lease(tree, to: $0)) }, byteCount: size),
            contentType: "application/octet-stream",
            body: "")
        response.headers =
            Self.headers(tree.zxid, size: size) + [
                (
                    "Content-Disposition",
                    "attachment; filename=\"snapshot.\(String(tree.zxid.rawValue, radix: 16))\""
                )
            ]
        return response
    }

    private static func headers(_ zxid: Zxid, size: Int) -> [(String, String)] {
        [("last_zxid", "\(zxid)"), ("snapshot_size", "\(size)")]
    }

    /// Makes the server write a snapshot to its own disk.
    private func takeSnapshot(on loop: any EventLoop) -> EventLoopFuture<AdminResponse> {
        let wanted = monitor.read { $0.tree.lastProcessedZxid }
        return awaitDisk(on: loop) {
            if let newest = self.configuration.newestSnapshot, newest.zxid >= wanted {
                return Self.answer(
                    "snapshot", .ok, nil, headers: Self.headers(newest.zxid, size: newest.size))
            }
            // Request the snapshot on every poll: a request is dropped while another snapshot is
            // being written, or after a failure.
            self.monitor.orderSnapshot()
            return nil
        } late: {
            Self.answer(
                "snapshot", .accepted,
                "the snapshot is still being written; last_snapshot shows when it is complete")
        }
    }

    /// Polls `answer` until the disk operation completes, or responds with `late` on timeout or shutdown.
    func awaitDisk(
        on loop: any EventLoop, _ answer: @escaping @Sendable () -> AdminResponse?,
        late: @escaping @Sendable () -> AdminResponse
    ) -> EventLoopFuture<AdminResponse> {
        let promise = loop.makePromise(of: AdminResponse.self)
        let end = Clock.now.monotonicMilliseconds + Self.maximumWait
        look(until: end, loop, promise, answer, late: late)
        return promise.futureResult
    }

    private func look(
        until end: Int64, _ loop: any EventLoop, _ promise: EventLoopPromise<AdminResponse>,
        _ answer: @escaping @Sendable () -> AdminResponse?,
        late: @escaping @Sendable () -> AdminResponse
    ) {
        if let answer = answer() { return promise.succeed(answer) }
        if Clock.now.monotonicMilliseconds > end || monitor.isStopping {
            return promise.succeed(late())
        }
        loop.scheduleTask(in: Self.lookInterval) {
            self.look(until: end, loop, promise, answer, late: late)
        }
    }
}
