import AviaryCore
import AviaryWire
import CAllocationCounter
import NIOCore
import TestSupport
import Testing

extension Trait where Self == ConditionTrait {
    static var optimized: Self {
        #if DEBUG
            .disabled("allocations are counted only in a release build")
        #else
            .enabled(if: true)
        #endif
    }
}

/// What requests cost in allocations, which unlike times do not vary on a noisy machine. Each test
/// runs in a process of its own, since the count is of the whole process.
@Suite(.unit, .optimized)
struct CoreAllocationTests {
    @Test func `a thousand pipelined reads allocate only their replies' buffer`() async {
        await #expect(processExitsWith: .success) {
            let count = CountedCore().allocations(of: .getData) { $0.writeGet("/a") }
            // The outbox grows by doubling from 1 to 256 KiB, and has an object besides.
            precondition(count <= 20, "\(count) allocations for 1000 pipelined reads")
        }
    }

    @Test func `a thousand pipelined writes allocate at most 200 times`() async {
        await #expect(processExitsWith: .success) {
            let count = CountedCore().allocations(of: .setData) {
                $0.writeJute(Array("/a".utf8))
                $0.writeJute(CountedCore.value)
                $0.writeInteger(Int32(-1))
            }
            // What the runs and the tables grow by.
            precondition(count <= 200, "\(count) allocations for 1000 pipelined writes")
        }
    }

    @Test func `reads behind address ranges allocate no more than other reads`() async {
        await #expect(processExitsWith: .success) {
            let ranges = (1..<20).map { ACL(.all, "ip", ByteString("fd00:\($0)::/32")) }
            let core = CountedCore(acl: ranges + [ACL(.all, "ip", "127.0.0.0/8")])
            let count = core.allocations(of: .getData) { $0.writeGet("/a") }
            precondition(count <= 20, "\(count) allocations for 1000 pipelined reads")
        }
    }
}

/// A core with one session, and the node /a.
final class CountedCore {
    static let value = Array("0123456789".utf8)
    private let now = Now(monotonicMilliseconds: 1_000_000, wallMilliseconds: 1_700_000_000_000)
    private var core: ServerCore
    private let client: ConnectionID

    init(acl: [ACL] = ACL.openToAll) {
        var settings = ServerSettings()
        settings.maximumTurnWork = .max
        var core = ServerCore(
            settings: settings, tree: DataTree(hashSeed: 42, extendedTypes: true),
            authentication: Authentication(digest: nil), randomSeed: 7,
            sessionIDKey: SipHashKey(low: 7, high: 7), at: now)
        var effects = StepEffects()
        core.step(.started, at: now, into: &effects)
        let remote = RemoteAddress(host: "127.0.0.1", port: 4000)
        guard let client = core.connect(from: remote, at: now, into: &effects) else {
            preconditionFailure("a new core accepts a connection")
        }
        self.client = client
        self.core = core
        _ = receive(.handshake())
        let create = CreateRequest(
            path: "/a", data: Self.value, acl: acl, flags: 0, ttlMilliseconds: nil)
        _ = receive(.request(.create) { create.write(to: &$0) })
    }

    /// What the core allocates for a socket read with 1000 such requests, after a first one.
    func allocations(of code: OpCode, _ body: (inout ByteBuffer) -> Void) -> Int {
        var pipeline = ByteBuffer()
        for _ in 0..<1000 { pipeline.writeImmutableBuffer(.request(code, body)) }
        _ = receive(pipeline)
        let (allocations, replyBytes) = receive(pipeline)
        precondition(replyBytes > 1000 * Stat.byteCount, "all requests succeed")
        return allocations
    }

    private func receive(_ bytes: ByteBuffer) -> (allocations: Int, replyBytes: Int) {
        var input = bytes
        var effects = StepEffects()
        effects.disk.reserveCapacity(2000)
        let taken = core.statistics.bytesReceived
        let before = aviary_allocation_count()
        core.receive(&input, on: client, at: now, into: &effects)
        core.endRun(into: &effects)
        let allocations = aviary_allocation_count() - before
        precondition(
            core.statistics.bytesReceived == taken + bytes.readableBytes, "all frames were taken")
        for case .append(let run) in effects.disk {
            core.step(.persisted(run.last), at: now, into: &effects)
        }
        var replyBytes = 0
        while case let count = core.takeOutbox(of: client, at: now).bytes.readableBytes, count > 0 {
            replyBytes += count
        }
        return (allocations, replyBytes)
    }
}
