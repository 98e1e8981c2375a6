import AviaryWire
import NIOCore
import TestSupport
import Testing
import Zab

@testable import AviaryCore

/// Sessions that are resumed on a new connection.
@Suite(.unit)
struct ResumptionTests {
    private let session = SessionID(5)

    @Test func `a follower resumes a session only after the session's earlier writes`() throws {
        let harness = CoreHarness.follower()
        let earlier = zxid(1, 1)
        harness.fromLeader(
            .proposal(
                earlier,
                harness.entry(.error(-101), .error, session: session, cxid: 1, zxid: earlier)))
        let client = try #require(harness.connect())
        client.shake(session: session, password: session.password)
        harness.fromLeader(.revalidated(session, isValid: true))
        client.send(.create) { $0.writeCreate("/taken") }
        #expect(client.connectResponse() == nil)
        harness.fromLeader(.commit(earlier))
        #expect(client.connectResponse()?.session == session)
        harness.decide(.error(-110), .error, session: session, cxid: 1, zxid: zxid(1, 2))
        #expect(client.replies().map(\.error) == [-110])
    }

    @Test func `a standalone server resumes a session only after its earlier writes`() throws {
        let harness = CoreHarness()
        let earlier = try #require(harness.connect())
        earlier.shake()
        let session = try #require(earlier.connectResponse()).session
        harness.persistsAtOnce = false
        earlier.send(.create) { $0.writeCreate("/lock") }
        let later = try #require(harness.connect())
        later.shake(session: session, password: session.password)
        #expect(later.connectResponse() == nil)
        harness.persist()
        #expect(later.connectResponse()?.session == session)
        #expect(later.exists("/lock")?.error == 0)
    }

    /// The client has written through another server in between.
    @Test
    func `a follower forwards no delayed write of an earlier connection after a revalidation`()
        throws
    {
        let harness = CoreHarness.follower()
        let earlier = try #require(harness.connect())
        earlier.shake(session: session, password: session.password)
        harness.fromLeader(.revalidated(session, isValid: true))
        try #require(earlier.connectResponse()?.session == session)
        let later = try #require(harness.connect())
        later.shake(session: session, password: session.password)
        _ = harness.saidToLeader()
        earlier.send(.create) { $0.writeCreate("/stale") }
        #expect(harness.saidToLeader().isEmpty)
        #expect(earlier.replies().isEmpty && earlier.isClosed)
    }

    @Test(arguments: [false, true])
    func `an observer of an Apache leader resumes a session only after a sync`(isClosed: Bool)
        throws
    {
        let harness = CoreHarness.observer()
        try #require(harness.core.role == .observing(ServerID(3)))
        func inform(_ txn: Txn, _ code: OpCode, cxid: Int32, _ zxid: Zxid) {
            let entry = harness.entry(txn, code, session: session, cxid: cxid, zxid: zxid)
            harness.fromLeader(.inform(zxid, entry))
        }
        inform(.createSession(timeoutMilliseconds: 10_000), .createSession, cxid: 0, zxid(1, 1))
        let client = try #require(harness.connect())
        client.shake(session: session, password: session.password)
        harness.fromLeader(.revalidated(session, isValid: true))
        client.send(.create) { $0.writeCreate("/taken") }
        #expect(client.connectResponse() == nil)
        guard let request = harness.saidToLeader().last?.forwarded.last?.header else {
            Issue.record("the observer has forwarded no request")
            return
        }
        #expect(request.type == OpCode.sync.rawValue)
        inform(.error(-101), .error, cxid: 1, zxid(1, 2))
        if isClosed { inform(.closeSession(ephemerals: []), .closeSession, cxid: 0, zxid(1, 3)) }
        harness.fromLeader(.sync)
        #expect(client.connectResponse()?.session == (isClosed ? SessionID.none : session))
        if isClosed { return }
        inform(.error(-110), .error, cxid: 1, zxid(1, 3))
        #expect(client.replies().map(\.error) == [-110])
    }

    @Test func `a leader that logs no moves resumes a session only after a quorum confirms it`()
        throws
    {
        // A leader logs moves only in order to hold connections.
        let harness = CoreHarness.leader(holdsConnections: false)
        let earlier = try #require(harness.connect())
        earlier.shake()
        let session = try #require(earlier.connectResponse()).session
        let client = try #require(harness.connect())
        client.shake(session: session, password: session.password)
        #expect(client.connectResponse() == nil)
        for case .confirm(let round) in harness.saidToLearners() {
            harness.fromLearner(.ping(Zxid(round: round), touched: []))
        }
        #expect(client.connectResponse()?.session == session)
    }

    @Test func `a leader confirms a session only after committing its earlier writes`() throws {
        // A logged move would put the answer behind those writes anyway.
        let harness = CoreHarness.leader(holdsConnections: false)
        let client = try #require(harness.connect())
        client.shake()
        let session = try #require(client.connectResponse()).session
        harness.persistsAtOnce = false
        client.send(.create) { $0.writeCreate("/mine") }
        _ = harness.saidToLearners()
        harness.fromLearner(.revalidate(session, timeoutMilliseconds: 10_000))
        #expect(harness.saidToLearners().isEmpty)
        harness.persist()
        #expect(
            harness.saidToLearners() == [.commit(zxid(1, 2)), .revalidated(session, isValid: true)])
    }

    @Test(arguments: [false, true])
    func `a read-only server expires local sessions, and leaves global ones to a leader`(
        isGlobal: Bool
    ) throws {
        let harness = CoreHarness.member(1) { ($0.readOnlyMode, $0.localSessions) = (true, true) }
        if isGlobal {
            harness.core.database.tree.load(session: session, timeoutMilliseconds: 10_000)
        }
        harness.advance(milliseconds: 2000)
        try #require(harness.core.isReadOnly == true)
        let client = try #require(harness.connect())
        client.shake(session: session, password: session.password, readOnly: true)
        #expect(client.connectResponse()?.session == (isGlobal ? nil : SessionID.none))
        #expect(client.isClosed)
    }
}
