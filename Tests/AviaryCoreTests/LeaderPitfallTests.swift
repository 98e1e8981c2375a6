import AviaryWire
import NIOCore
import TestSupport
import Testing
import Zab

@testable import AviaryCore

/// What a leader does for the clients of its learners, by the numbers of the pitfalls in
/// `Tests/Pitfalls.md`.
@Suite(.unit)
struct LeaderPitfallTests {
    private let session = SessionID(0x100_0000_0000_0001)

    /// A leader whose follower has a session.
    private func leader(
        endOfEpoch: UInt32 = .max, _ change: (inout ServerSettings) -> Void = { _ in }
    ) -> CoreHarness {
        let harness = CoreHarness.leader(endOfEpoch: endOfEpoch, change)
        let request = ForwardedRequest(.createSession, session: session, cxid: 0) {
            $0.writeInteger(Int32(10_000))
        }
        harness.fromLearner(.request(request))
        _ = harness.saidToLearners()
        return harness
    }

    private func create(_ path: String, cxid: Int32) -> LearnerMessage {
        .request(ForwardedRequest(.create, session: session, cxid: cxid) { $0.writeCreate(path) })
    }

    private func proposed(_ said: [LeaderMessage]) -> [LogEntry] {
        said.flatMap(\.proposed).compactMap { proposal in
            var reader = JuteReader(proposal.bytes.readableBytesSpan)
            return try? LogEntry(from: &reader)
        }
    }

    /// One 13 in a log of Apache's, and its servers do not start again.
    @Test(arguments: [OpCode.check.rawValue, OpCode.error.rawValue, OpCode.getData.rawValue, 9999])
    func `H.9: a forwarded non-write, such as opcode 13, becomes an error transaction`(
        type: Int32
    ) throws {
        let harness = leader()
        let request = ForwardedRequest(
            RequestRun.Header(session: session, cxid: 7, type: type, identities: nil),
            body: RawSpan())
        harness.fromLearner(.request(request))
        let entry = try #require(proposed(harness.saidToLearners()).first)
        #expect(entry.header.type == .error)
        #expect(entry.txn == .error(ZooKeeperError.unimplemented.rawValue))
        #expect(entry.header.session == session && entry.header.cxid == 7)
    }

    @Test func `H.28: zxids are consecutive from 1, including those of failed writes`() {
        let harness = leader()
        for (cxid, path) in ["/a", "/a", "no path", "/b", "/no/parent"].enumerated() {
            harness.fromLearner(create(path, cxid: Int32(cxid + 1)))
        }
        let zxids = proposed(harness.saidToLearners()).map(\.header.zxid)
        #expect(zxids == (2...6).map { zxid(1, $0) })
        #expect(harness.appended.first?.header.zxid == zxid(1, 1))
    }

    /// Else the client would hear of its sync before it hears of its write.
    @Test func `a sync is answered after a commit whose ack follows it in the same read`()
        throws
    {
        let harness = leader()
        harness.follower = nil
        harness.fromLearner(create("/a", cxid: 1))
        let last = try #require(proposed(harness.saidToLearners()).last).header.zxid
        let sync = ForwardedRequest(.sync, session: session, cxid: 2) { $0.writeJute("/a") }
        var packets = PacketBuffer { bytes in
            for message in [.request(sync), .ack(last)] as [LearnerMessage] {
                message.write(to: &bytes)
            }
        }
        var lists: [[LearnerMessage]] = []
        try packets.takeMessages(QuorumPacketDecoder(), into: &lists)
        for list in lists {
            harness.step(.quorum(.receivedFromLearner(list, CoreHarness.followerLink)))
        }
        #expect(harness.saidToLearners() == [.commit(last), .sync])
    }

    /// With nothing on its way to the disk the leader is already looking for another one then.
    @Test(arguments: [2, 4] as [UInt32])
    func `H.21: a leader that exhausts its epoch's zxids mid-batch stops proposing`(
        endOfEpoch: UInt32
    ) {
        let harness = leader(endOfEpoch: endOfEpoch)
        let requests = (1...5).map { create("/\($0)", cxid: $0) }
        harness.step(.quorum(.receivedFromLearner(requests, CoreHarness.followerLink)))
        #expect(harness.core.role == .looking)
        let count = Int32(endOfEpoch) - 2
        #expect(proposed(harness.saidToLearners()).map(\.header.cxid) == Array(1..<1 + count))
        #expect(harness.appended.count == 1 + Int(count))
    }

    /// Who asked waits for a transaction of its session and cxid.
    @Test func `H.29, H.30: every request becomes a transaction, with its session and cxid`() {
        let harness = leader()
        let stranger = SessionID(0x100_0000_0000_0002)
        let requests = [
            ForwardedRequest(.create, session: session, cxid: 11) { $0.writeCreate("/a") },
            // There already; malformed; of nobody; not to be done here.
            ForwardedRequest(.create, session: session, cxid: 12) { $0.writeCreate("/a") },
            ForwardedRequest(.setData, session: session, cxid: 13) { $0.writeInteger(Int32(99)) },
            ForwardedRequest(.create, session: stranger, cxid: 14) { $0.writeCreate("/b") },
            ForwardedRequest(.reconfig, session: session, cxid: 15),
            ForwardedRequest(.createSession, session: stranger, cxid: 0),
            ForwardedRequest(.closeSession, session: session, cxid: 16),
        ]
        for request in requests { harness.fromLearner(.request(request)) }
        let entries = proposed(harness.saidToLearners())
        #expect(entries.map(\.header.session) == requests.map(\.header.session))
        #expect(entries.map(\.header.cxid) == requests.map(\.header.cxid))
        let isError = entries.map { $0.header.type == .error }
        #expect(isError == [false, true, true, true, true, true, false])
    }

    @Test func `a forwarded request is authorized with the identities it carries`() {
        let harness = leader()
        let acl = [ACL(.all, "digest", "user:secret")]
        let secret = ForwardedRequest(.create, session: session, cxid: 1) {
            $0.writeCreate("/secret", acl: acl)
        }
        harness.fromLearner(.request(secret))
        _ = harness.saidToLearners()
        let identities = [Identity(scheme: "digest", id: "user:secret")]
        for (cxid, known) in [(2, nil), (3, identities)] as [(Int32, [Identity]?)] {
            let request = ForwardedRequest(
                .setData, session: session, cxid: cxid, identities: known
            ) {
                $0.writeSet("/secret", "x")
            }
            harness.fromLearner(.request(request))
        }
        let types = proposed(harness.saidToLearners()).map(\.header.type)
        #expect(types == [.error, .setData])
    }

    @Test func `H.31: a sync is answered after earlier writes are committed`() {
        let harness = leader()
        harness.persistsAtOnce = false
        harness.fromLearner(create("/a", cxid: 1))
        for cxid in 2...3 as ClosedRange<Int32> {
            let sync = ForwardedRequest(.sync, session: session, cxid: cxid) { $0.writeText("/a") }
            harness.fromLearner(.request(sync))
        }
        #expect(harness.saidToLearners().count == 1)
        harness.persist()
        #expect(harness.saidToLearners() == [.commit(zxid(1, 2)), .sync, .sync])
    }

    @Test func `H.32: a revalidation reply has the requested session and its validity`() {
        let harness = leader()
        let stranger = SessionID(5)
        for asked in [session, stranger] {
            harness.fromLearner(.revalidate(asked, timeoutMilliseconds: 10_000))
        }
        let answers = harness.saidToLearners().filter {
            if case .revalidated = $0 { true } else { false }
        }
        #expect(
            answers == [
                .revalidated(session, isValid: true), .revalidated(stranger, isValid: false),
            ])
    }

    /// A session lives as long as its server says that it was heard.
    @Test func `H.35: a session expires only after learner pings stop listing it`() {
        let harness = leader { $0.tickTimeMilliseconds = 1000 }
        let touch = SessionTouch(session, timeoutMilliseconds: 10_000)
        for _ in 0..<20 {
            harness.advance(milliseconds: 1000)
            harness.fromLearner(.ping(harness.core.tree.lastProcessedZxid, touched: [touch]))
        }
        #expect(harness.core.tree.sessions[session] != nil)
        for _ in 0..<12 {
            harness.advance(milliseconds: 1000)
            harness.fromLearner(.ping(harness.core.tree.lastProcessedZxid, touched: []))
        }
        #expect(harness.core.tree.sessions[session] == nil)
        #expect(harness.appended.last?.header.type == .closeSession)
        #expect(harness.appended.last?.header.cxid == 0)
    }

    @Test func `H.55: a leader reaps a container with no session id and cxid 0`() throws {
        let harness = leader()
        let request = ForwardedRequest(.createContainer, session: session, cxid: 1) {
            $0.writeCreate("/c", flags: 4)
        }
        harness.fromLearner(.request(request))
        harness.fromLearner(create("/c/a", cxid: 2))
        let delete = ForwardedRequest(.delete, session: session, cxid: 3) {
            $0.writeVersion("/c/a")
        }
        harness.fromLearner(.request(delete))
        let touch = SessionTouch(session, timeoutMilliseconds: 10_000)
        for _ in 0..<62 {
            harness.advance(milliseconds: 1000)
            harness.fromLearner(.ping(harness.core.tree.lastProcessedZxid, touched: [touch]))
        }
        let entry = try #require(proposed(harness.saidToLearners()).last)
        #expect(entry.header.type == .deleteContainer)
        #expect(entry.header.session == .none && entry.header.cxid == 0)
        #expect(harness.core.tree.find("/c") == nil)
    }

    @Test func `a leader that exhausts its epoch's zxids while it reaps stops proposing`() {
        // The session and two emptied containers use up the seven zxids.
        let harness = leader(endOfEpoch: 8)
        for path in ["/c", "/d"] {
            let requests = [
                ForwardedRequest(.createContainer, session: session, cxid: 1) {
                    $0.writeCreate(path, flags: 4)
                },
                ForwardedRequest(.create, session: session, cxid: 2) {
                    $0.writeCreate(path + "/a")
                },
                ForwardedRequest(.delete, session: session, cxid: 3) {
                    $0.writeVersion(path + "/a")
                },
            ]
            for request in requests { harness.fromLearner(.request(request)) }
        }

        let touch = SessionTouch(session, timeoutMilliseconds: 10_000)
        for _ in 0..<62 where harness.core.role == .leading {
            harness.fromLearner(.ping(harness.core.tree.lastProcessedZxid, touched: [touch]))
            harness.advance(milliseconds: 1000)
        }
        #expect(harness.core.peer.lastStepDownReason == .zxidsUsedUp)
        #expect(harness.appended.count == 7)
    }

    /// A list of all ephemerals may be longer than what any server can read.
    @Test func `ZOOKEEPER-4306: a session with very many ephemerals ends with a short transaction`()
        throws
    {
        let harness = CoreHarness { $0.maximumTransactionBytes = 1000 }
        let client = harness.client()
        for number in 0..<100 {
            _ = client.create("/a-name-of-some-length-\(number)", flags: 1)
        }
        client.send(.closeSession)
        harness.persist()
        let entry = try #require(harness.appended.last)
        #expect(entry.txn == .closeSession(ephemerals: []))
        var bytes = ByteBuffer()
        entry.write(to: &bytes)
        #expect(bytes.readableBytes < 100)
        #expect(harness.core.tree.nodeCount == DataTree(hashSeed: 1, extendedTypes: true).nodeCount)
        #expect(harness.core.statistics.digestMismatches == 0)
        var replayed = DataTree(hashSeed: 5, extendedTypes: true)
        for entry in harness.appended {
            replayed.apply(entry.header, entry.txn)
        }
        #expect(replayed.digest == harness.core.tree.digest)
        let few = harness.client()
        _ = few.create("/e", flags: 1)
        few.send(.closeSession)
        harness.persist()
        #expect(harness.appended.last?.txn == .closeSession(ephemerals: ["/e"]))
    }

    /// The limit is for all that stands in the log, not for the list alone.
    @Test func `a closeSession log entry never exceeds the transaction size limit`() throws {
        for limit in 120..<200 {
            let harness = CoreHarness { $0.maximumTransactionBytes = limit }
            let client = harness.client()
            for number in 0..<10 { _ = client.create("/\(number)23456", flags: 1) }
            client.send(.closeSession)
            harness.persist()
            let entry = try #require(harness.appended.last)
            var bytes = ByteBuffer()
            entry.write(to: &bytes)
            #expect(bytes.readableBytes <= limit)
            // Ten paths, each with its length, their number, header and digest.
            let whole = 10 * (4 + 7) + 4 + 32 + 12
            #expect((entry.txn == .closeSession(ephemerals: [])) == (whole > limit))
        }
    }
}
