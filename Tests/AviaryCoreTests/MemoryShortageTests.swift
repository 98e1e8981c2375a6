import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct MemoryShortageTests {
    private static let limit = 1_600_000
    private let harness = CoreHarness()
    private var use: MemoryUse { harness.core.memoryUse(processBytes: nil, oldTrees: []) }

    @discardableResult
    private func measure(_ bytes: Int, _ oldTrees: [OldTree] = [], queues: [SocketUse.Queues] = [])
        -> MemoryRemedies
    {
        harness.core.limitMemory(
            to: Self.limit, usedBytes: bytes, sockets: SocketUse(queues: queues),
            oldTrees: oldTrees, at: harness.now, into: &harness.effects)
    }

    /// Unlike `harness.client`, it knows its session.
    private func resumableClient() -> TestClient {
        guard let client = harness.connect() else { preconditionFailure("no connection") }
        client.shake()
        harness.persist()
        #expect(client.connectResponse() != nil)
        return client
    }

    private func watcher(of count: Int, named name: String) -> TestClient {
        let client = resumableClient()
        for number in 0..<count { _ = client.exists("/\(name)-\(number)", watch: true) }
        return client
    }

    private func isClosed(_ client: TestClient) -> Bool {
        _ = client.replies()
        return client.isClosed
    }

    /// - Returns: nil if the connection was closed without an answer.
    private func resume(_ session: SessionID) throws -> TestClient? {
        let client = try #require(harness.connect())
        client.shake(session: session, password: session.password)
        harness.persist()
        guard let response = client.connectResponse() else {
            #expect(client.isClosed)
            client.disconnect()
            return nil
        }
        #expect(response.session == session)
        return client
    }

    private func admitsNewSession() -> Bool {
        let client = harness.client()
        defer { client.disconnect() }
        return !isClosed(client)
    }

    private func evict(_ client: TestClient) {
        measure(1_410_000)
        #expect(isClosed(client))
        client.disconnect()
        for _ in 0..<5 { harness.advance(milliseconds: 5) }
    }

    private func encryptedClients(_ count: Int) -> [TestClient] {
        let clients = (0..<count).map { _ in resumableClient() }
        for client in clients { harness.core.secured(client.id, certificate: nil) }
        return clients
    }

    private func output(_ bytes: Int, of client: TestClient, isStalled: Bool = false)
        -> SocketUse.Queues
    {
        var queues = SocketUse.Queues(of: client.id)
        (queues.output, queues.isStalled) = (bytes, isStalled)
        return queues
    }

    /// The unread requests of clients that upload, in equal parts.
    private func input(_ bytes: Int, of clients: [TestClient]) -> [SocketUse.Queues] {
        clients.map { client in
            var queues = SocketUse.Queues(of: client.id)
            queues.input = bytes / clients.count
            return queues
        }
    }

    /// An old tree that keeps about 200 kB.
    private func oldTree(for reader: OldTree.Reader) -> OldTree {
        let (client, value) = (harness.client(), String(repeating: "x", count: 200_000))
        _ = client.create("/large", value)
        let snapshot = harness.core.tree.snapshot
        for _ in 0..<3 { _ = client.set("/large", value) }
        return OldTree(snapshot, for: reader)
    }

    @Test func `watches that fire or lose their connection are refunded in full`() {
        let clients = (0..<6).map { watcher(of: 10 * $0, named: "shared") }
        #expect(use.watches > 50 * 136)
        for number in 0..<25 { _ = clients[0].create("/shared-\(2 * number)") }
        for client in clients { client.disconnect() }
        #expect(use.watches == 0)
        #expect(clients.allSatisfy { harness.core.database.watches.memory[$0.id.slot] == 0 })
    }

    @Test func `a watch leak closes only its client, and leaves the tree's limit alone`() {
        let (modest, leaker) = (watcher(of: 700, named: "a"), watcher(of: 6700, named: "b"))
        measure(1_300_000)
        #expect(!isClosed(leaker))
        measure(1_410_000)
        #expect(harness.core.treeLimit?.bytes == harness.core.memoryBudget.treeBytes)
        #expect(isClosed(leaker))
        leaker.disconnect()
        for _ in 0..<5 { harness.advance(milliseconds: 5) }
        // The allocator has not returned the memory yet.
        measure(1_410_000)
        #expect(!isClosed(modest) && harness.client().create("/node")?.error == 0)
    }

    @Test func `a full tree closes nobody, and keeps the whole reserve for locks`() {
        let client = watcher(of: 300, named: "a")
        measure(1_480_000)
        #expect(client.create("/node")?.error == ZooKeeperError.systemError.rawValue)
        #expect((0..<30).allSatisfy { client.create("/lock-\($0)", flags: 1)?.error == 0 })
        #expect(!isClosed(harness.client()))
    }

    @Test func `equal holders stay while new sessions are refused, and go before the limit`() throws
    {
        let clients = (0..<10).map { watcher(of: 600, named: "c\($0)") }
        measure(1_420_000)
        #expect(clients.count(where: isClosed) == 0)
        #expect(isClosed(harness.client()))
        let resumed = try #require(harness.connect())
        resumed.shake(session: SessionID(99))
        #expect(resumed.connectResponse() != nil)
        measure(1_450_000)
        #expect(clients.count(where: isClosed) == 0)
        measure(1_490_000)
        #expect(clients.count(where: isClosed) == 1)
    }

    @Test func `estimates above the limit refuse nobody while the measured use is low`() throws {
        let clients = encryptedClients(60)
        #expect(use.connections > Self.limit)
        measure(1_200_000)
        #expect(clients.count(where: isClosed) == 0 && admitsNewSession())
        #expect(clients[0].create("/node")?.error == 0)
    }

    @Test func `the margin for growing connections is taken only from new sessions`() throws {
        let clients = encryptedClients(30)
        measure(1_240_000)
        #expect(admitsNewSession())
        measure(1_250_000)
        #expect(!admitsNewSession())
        measure(1_440_000)
        #expect(try resume(clients[0].session) != nil)
        measure(1_450_000)
        #expect(try resume(clients[1].session) == nil)
    }

    @Test func `connections since the last measurement count against its room`() {
        _ = watcher(of: 700, named: "a")
        measure(1_400_000 - 5 * 8192)
        #expect((0..<8).count { _ in !isClosed(harness.client()) } == 5)
    }

    @Test func `the largest watcher stays up to seven eighths of the limit`() {
        let controller = watcher(of: 8190, named: "a")
        measure(1_400_000)
        #expect(!isClosed(controller))
        measure(1_400_001)
        #expect(isClosed(controller))
    }

    @Test func `a remedy that has worked is not repeated on the next largest watcher`() {
        let (second, first) = (watcher(of: 1000, named: "a"), watcher(of: 6000, named: "b"))
        measure(1_490_000)
        #expect(isClosed(first))
        first.disconnect()
        for _ in 0..<5 { harness.advance(milliseconds: 5) }
        #expect(measure(1_490_000).trims)
        #expect(!isClosed(second) && admitsNewSession())
        #expect(!measure(1_400_000).trims)
    }

    @Test func `a shortage removes departed clients' watches ahead of schedule`() {
        watcher(of: 6000, named: "a").disconnect()
        let bytes = use.watches
        measure(1_400_000)
        #expect(use.watches == bytes)
        measure(1_410_000)
        #expect(use.watches < bytes)
    }

    @Test func `a session whose watches do not fit expires at its timeout, and not before`() throws
    {
        let leaker = watcher(of: 6000, named: "a")
        _ = leaker.create("/lock", flags: 1)
        evict(leaker)
        var seconds = 0
        while harness.core.tree.sessions[leaker.session] != nil, seconds < 30 {
            measure(1_410_000)
            #expect(try resume(leaker.session) == nil)
            harness.advance(milliseconds: 1000)
            seconds += 1
        }
        #expect((10...12).contains(seconds))
        #expect(harness.client().create("/lock", flags: 1)?.error == 0)
        let late = try #require(harness.connect())
        late.shake(session: leaker.session, password: leaker.session.password)
        harness.persist()
        #expect(late.connectResponse()?.timeoutMilliseconds == 0)
    }

    @Test func `an evicted session resumes as soon as its watches fit`() throws {
        let controller = watcher(of: 6000, named: "a")
        let fitting = 1_400_000 - use.watches - 8192
        evict(controller)
        measure(fitting + 1)
        #expect(try resume(controller.session) == nil)
        measure(fitting)
        #expect(try resume(controller.session) != nil)
    }

    @Test(arguments: [(520_000, 0), (560_000, 1), (590_000, 2)])
    func `uploads that fill the memory close uploaders, and never a watcher`(
        uploadedBytes: Int, closedCount: Int
    ) {
        let controller = watcher(of: 3000, named: "a")
        let uploaders = (0..<10).map { _ in resumableClient() }
        measure(1_000_000, queues: input(uploadedBytes, of: uploaders))
        #expect(!isClosed(controller))
        #expect(uploaders.count(where: isClosed) == closedCount)
    }

    @Test func `uploads do not get equal watchers closed`() {
        let watchers = (0..<5).map { watcher(of: 600, named: "c\($0)") }
        let uploaders = (0..<10).map { _ in resumableClient() }
        measure(1_000_000, queues: input(590_000, of: uploaders))
        #expect(watchers.count(where: isClosed) == 0)
    }

    @Test func `a watch leak beside uploads still closes its client`() {
        let leaker = watcher(of: 6000, named: "a")
        let uploaders = (0..<10).map { _ in resumableClient() }
        measure(1_410_000, queues: input(150_000, of: uploaders))
        #expect(isClosed(leaker))
        #expect(uploaders.count(where: isClosed) == 0)
    }

    @Test func `released memory that the heap keeps does not shield a watch leak`() {
        let bystanders = (0..<10).map { _ in resumableClient() }
        evict(watcher(of: 6000, named: "a"))
        measure(1_410_000)

        let leaker = watcher(of: 3000, named: "b")
        measure(1_500_000, queues: input(10_000, of: bystanders))
        #expect(!isClosed(leaker), "its watches may still reuse that memory")
        measure(1_530_000, queues: input(10_000, of: bystanders))
        #expect(isClosed(leaker))
        #expect(bystanders.count(where: isClosed) == 0)
    }

    @Test func `released buffers are trimmed before an excess could blame a watcher`() {
        let governor = GovernorHarness()
        governor.review(MemoryUse(process: 1_500_000, buffers: 600_000))
        governor.review(MemoryUse(process: 1_530_000))
        #expect(governor.urgentTrimCount == 1)
    }

    @Test func `uploads keep an evicted session out only when they keep everyone out`() throws {
        let controller = watcher(of: 6000, named: "a")
        let uploaders = (0..<20).map { _ in resumableClient() }
        evict(controller)
        measure(400_000, queues: input(1_110_000, of: uploaders))
        #expect(try resume(controller.session) == nil)
        measure(400_000, queues: input(1_000_000, of: uploaders))
        #expect(try resume(controller.session) != nil)
    }

    @Test func `a session is not taken back into room that has proved too small`() throws {
        let controller = watcher(of: 6000, named: "a")
        evict(controller)
        measure(250_000)
        let again = try #require(try resume(controller.session))
        for number in 0..<6000 { _ = again.exists("/a-\(number)", watch: true) }
        evict(again)
        measure(250_000)
        #expect(try resume(controller.session) == nil)
        measure(150_000)
        #expect(try resume(controller.session) != nil)
    }

    @Test func `connections that have grown are closed last, and only while the use rises`() {
        let clients = encryptedClients(30)
        measure(1_525_000)
        #expect(clients.count(where: isClosed) == 0)
        for _ in 0..<3 { measure(1_520_000, queues: [output(10_000, of: clients[7])]) }
        #expect(clients.filter(isClosed).map(\.id) == [clients[7].id])
        measure(1_560_000)
        #expect(clients.count(where: isClosed) == 3)
    }

    @Test(arguments: [(1_380_000, false), (1_580_000, true)])
    func `released watches are returned to the system before anybody else suffers`(
        trimmedBytes: Int, isStillShort: Bool
    ) {
        let clients = encryptedClients(30)
        evict(watcher(of: 2000, named: "a"))
        var (bytes, trims) = (1_580_000, 0)
        for _ in 0..<3 {
            harness.core.limitMemory(
                to: Self.limit, usedBytes: bytes, at: harness.now, into: &harness.effects
            ) {
                (bytes, trims) = (trimmedBytes, trims + 1)
                return bytes
            }
        }
        #expect(trims == 1)
        #expect(clients.contains(where: isClosed) == isStillShort)
        let treeLimit = harness.core.memoryBudget.measured.treeBytes
        #expect((treeLimit <= use.tree) == isStillShort)
    }

    @Test func `output in sockets delays large replies only while it drains`() {
        let (slow, waiting) = (harness.client(), harness.client())
        _ = waiting.create("/large", String(repeating: "x", count: 50_000))
        measure(300_000, queues: [output(290_000, of: slow)])
        #expect(waiting.ask(.read(.getData, "/large"))?.error == 0)
        measure(300_000, queues: [output(310_000, of: slow)])
        #expect(waiting.ask(.read(.getData, "/large")) == nil)
        measure(300_000, queues: [output(310_000, of: slow, isStalled: true)])
        #expect(waiting.replies().map(\.error) == [0] && !isClosed(slow))
    }

    @Test func `the feed's streams stop at a quarter of the buffers`() {
        measure(300_000)
        harness.core.chargeFeed(byteCount: 99_999, into: &harness.effects)
        #expect(harness.core.hasRoomForFeed == true)
        harness.core.chargeFeed(byteCount: 1, into: &harness.effects)
        #expect(harness.core.hasRoomForFeed == false)
    }

    @Test func `a reply may take only what the measured memory leaves`() {
        let limits = [300_000, 1_450_000].map { bytes in
            measure(bytes)
            return harness.core.connections.replyLimitBytes
        }
        #expect(limits == [350_000, 63_488])
    }

    @Test func `idle sockets do not take the room that is left for buffers`() {
        let governor = GovernorHarness()
        let use = MemoryUse(
            process: 1_300_000, sockets: SocketUse(socketCount: 30), connections: 1_000_000)
        governor.review(use)
        #expect(governor.governor.measured?.spareBytes() == 100_000 - 30 * 4096)
    }

    @Test func `caches are dropped only in a shortage`() {
        let governor = GovernorHarness()
        var use = MemoryUse(caches: 200_000, watches: 500_000)
        let limits = [1_400_000, 1_450_000].map { bytes in
            use.process = bytes
            return governor.review(use).limits.cacheBytes
        }
        #expect(limits == [200_000, 150_000])
    }

    @Test func `a value that is overwritten repeatedly counts once for an old tree`() {
        _ = harness.client().create("/other", String(repeating: "x", count: 900_000))
        let old = oldTree(for: .export)
        #expect(
            (200_000...210_000).contains(
                harness.core.memoryUse(processBytes: nil, oldTrees: [old, old]).oldTrees))
    }

    @Test func `exports end before a connection is closed`() {
        let (old, client) = (oldTree(for: .export), watcher(of: 1500, named: "a"))
        #expect(measure(1_400_000, [old]).endedReaders.isEmpty)
        #expect(measure(1_420_000, [old]).endedReaders == [.export])
        #expect(!isClosed(client))
    }

    @Test func `a snapshot is hurried first and cancelled last, but a learner's is never ended`() {
        var old = oldTree(for: .snapshot)
        #expect(!measure(600_000, [old]).hurriesSnapshots)
        #expect(measure(1_300_000, [old]).hurriesSnapshots)
        #expect(measure(1_450_000, [old]).endedReaders.isEmpty)
        #expect(measure(1_480_000, [old]).endedReaders == [.snapshot])
        old.reader = .learner
        #expect(measure(1_590_000, [old]).endedReaders.isEmpty)
    }

    @Test func `a multiRead that fits the buffers waits until another client has freed them`() {
        let harness = CoreHarness {
            ($0.maximumListingBytes, $0.maximumBufferBytes) = (1000, 100_000)
        }
        let (client, slow) = (harness.keeperClient(), harness.client())
        let paths = (0..<70).map { "/row-\($0)" }
        for path in paths { _ = client.create(path, String(repeating: "x", count: 900)) }
        slow.report(unsent: 50_000)
        #expect(client.ask(.multi(paths.map { .read(.getData, $0) }, as: .multiRead)) == nil)
        #expect(client.pause == .memory)
        harness.core.checkInvariants()
        slow.report(hasProgressed: true)
        #expect(client.replies().map(\.error) == [0])
    }
}
