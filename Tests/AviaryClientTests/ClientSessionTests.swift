import AviaryClient
import AviaryWire
import NIOCore
import TestSupport
import Testing

/// The session's machine: what comes in, what goes out.
@Suite(.unit)
struct ClientSessionTests {
    @Test func `the first handshake asks for a new session`() throws {
        var bench = try SessionBench()
        bench.session.start(at: bench.now)
        let effects = bench.effects()
        #expect(
            effects == [
                .connect(Host(name: "a", port: 1), attempt: 1, limit: .milliseconds(1500))
            ])
        let request = bench.meetServer()
        #expect(request?.session == SessionID.none)
        #expect(request?.timeoutMilliseconds == 10_000)
        #expect(request?.lastZxidSeen == .zero)
        #expect(bench.answerHandshake() == [.enter(.connected)])
        #expect(bench.session.sessionID == SessionID(0x11))
        #expect(bench.session.negotiatedTimeout == .seconds(9))
    }

    @Test func `a session keeps the smallest timeout that it was granted`() throws {
        var bench = try SessionBench()
        bench.connect()
        for (granted, kept) in [(10_000, 9), (6000, 6), (9000, 6)] as [(Int32, Int64)] {
            bench.fail(.closed)
            _ = bench.meetServer()
            _ = bench.answerHandshake(timeout: granted)
            #expect(bench.session.negotiatedTimeout == .seconds(kept))
        }
    }

    @Test func `the handshake timeout doubles with each round of servers`() throws {
        var bench = try SessionBench()
        bench.session.start(at: bench.now)
        var effects = bench.effects()
        var limits: [Int64] = []
        while limits.count < 9 {
            for case .connect(_, _, let limit) in effects {
                limits.append(limit.nanoseconds / 1_000_000)
            }
            effects = bench.pass(.milliseconds(100))
        }
        #expect(limits == [1500, 1500, 1500, 3000, 3000, 3000, 6000, 6000, 6000])
    }

    @Test func `a request waits for the handshake and goes out with the next xid`() throws {
        var bench = try SessionBench()
        bench.session.start(at: bench.now)
        _ = bench.effects()
        _ = bench.submit(.getData("/a", watch: false), 7)
        #expect(bench.session.outbox.readableBytes == 0)
        _ = bench.meetServer()
        _ = bench.answerHandshake()
        #expect(bench.sentHeaders() == [RequestHeader(xid: 1, type: OpCode.getData.rawValue)])
        let effects = bench.reply(1, zxid: 5)
        let header = ReplyHeader(xid: 1, zxid: Zxid(5))
        #expect(effects == [.reply(7, header, body: 20..<20, sentAt: bench.time)])
        #expect(bench.session.lastZxid == Zxid(5))
    }

    @Test func `a reply comes with the time at which its request was sent`() throws {
        var bench = try SessionBench()
        bench.session.start(at: bench.now)
        _ = bench.submit(.getData("/a", watch: false), 1)
        _ = bench.pass(.milliseconds(10))
        _ = bench.meetServer()
        // What waited for the connection is sent with the rest.
        _ = bench.answerHandshake()
        _ = bench.submit(.getData("/b", watch: false), 2)
        bench.send()
        let first = bench.time
        _ = bench.pass(.milliseconds(10))
        _ = bench.submit(.getData("/c", watch: false), 3)
        bench.send()
        let second = bench.time
        _ = bench.pass(.milliseconds(10))
        let times = (1...3).map { xid in
            bench.reply(xid).map { effect in
                if case .reply(_, _, _, let sentAt) = effect { sentAt } else { bench.time }
            }
        }
        #expect(times == [[first], [first], [second]])
    }

    @Test func `a reply to an unsent request breaks the connection`() throws {
        var bench = try SessionBench()
        bench.connect()
        bench.send()
        _ = bench.submit(.setData(SetDataRequest(path: "/a", data: [], version: -1)), 1)
        var frame = ByteBuffer()
        let start = frame.beginFrame()
        ReplyHeader(xid: 1, zxid: Zxid(3)).write(to: &frame)
        frame.endFrame(start)
        _ = bench.session.receive(Array(frame.readableBytesView).raw, on: 1, at: bench.now)
        let effects = bench.effects()
        #expect(effects.contains(.fail(1, .connectionLost, .notDone, detail: nil)))
    }

    @Test func `an out-of-order reply breaks the connection and fails all pending requests`()
        throws
    {
        var bench = try SessionBench()
        bench.connect()
        _ = bench.submit(.getData("/a", watch: false), 7)
        _ = bench.submit(.delete(VersionRequest(path: "/b", version: -1)), 8)
        _ = bench.sentFrames()
        #expect(
            bench.reply(2) == [
                .disconnect(attempt: 1), .enter(.suspended),
                .fail(7, .connectionLost, .notDone, detail: nil),
                .fail(8, .connectionLost, .unknown, detail: nil),
            ])
    }

    @Test func `an idle session pings after a third of the timeout`() throws {
        var bench = try SessionBench()
        bench.connect()
        #expect(bench.session.deadline == bench.now + .seconds(3))
        #expect(bench.pass(.milliseconds(2999)) == [])
        #expect(bench.sentHeaders() == [])
        #expect(bench.pass(.milliseconds(1)) == [])
        #expect(bench.sentHeaders() == [RequestHeader(xid: -2, type: OpCode.ping.rawValue)])
        #expect(bench.reply(-2) == [])
        #expect(bench.session.lastZxid == .zero)
    }

    @Test func `the client switches servers after two thirds of the timeout in silence`() throws {
        var bench = try SessionBench()
        bench.connect()
        #expect(bench.pass(.seconds(3)) == [])
        #expect(bench.pass(.seconds(3)) == [.disconnect(attempt: 1), .enter(.suspended)])
        _ = bench.pass(.milliseconds(50))
        #expect(bench.host == Host(name: "b", port: 2))
        let request = bench.meetServer()
        #expect(request?.session == SessionID(0x11))
        #expect(request?.password == [UInt8](repeating: 5, count: 16))
        #expect(bench.answerHandshake() == [.enter(.reconnected(sameSession: true))])
    }

    /// Else a client could read there what was before an event that it has had.
    @Test func `a reconnect sends a watch event's zxid as lastZxidSeen`() throws {
        var bench = try SessionBench()
        bench.connect()
        _ = bench.notify(.nodeDataChanged, "/a", zxid: 8)
        bench.session.connectionLost(1, at: bench.now)
        #expect(bench.meetServer()?.lastZxidSeen == Zxid(8))
        // Other watches of the same transaction may not have told of it.
        #expect(bench.session.lastZxid == .zero)
    }

    @Test func `on connection loss, only sent writes have an unknown outcome`() throws {
        var bench = try SessionBench()
        bench.connect()
        let write = Operation.setData(SetDataRequest(path: "/a", data: [], version: -1))
        _ = bench.submit(write, 1)
        _ = bench.submit(.getData("/a", watch: false), 2)
        _ = bench.sentFrames()
        _ = bench.submit(write, 3)
        bench.session.connectionLost(1, at: bench.now)
        #expect(
            bench.effects() == [
                .disconnect(attempt: 1), .enter(.suspended),
                .fail(1, .connectionLost, .unknown, detail: nil),
                .fail(2, .connectionLost, .notDone, detail: nil),
                .fail(3, .connectionLost, .notDone, detail: nil),
            ])
        _ = bench.submit(write, 4)
        _ = bench.meetServer()
        _ = bench.answerHandshake()
        // Taken back before the driver took it: never sent.
        bench.session.connectionLost(bench.attempt, at: bench.now)
        #expect(bench.effects().contains(.fail(4, .connectionLost, .notDone, detail: nil)))
    }

    @Test func `a session that the server does not know any more has expired`() throws {
        var bench = try SessionBench()
        bench.connect()
        let watch = NewWatch(id: WatchID(1), watcher: 9, registration: .data)
        _ = bench.submit(.getData("/a", watch: true), 1, watch: watch)
        _ = bench.reply(1)
        bench.session.connectionLost(1, at: bench.now)
        _ = bench.effects()
        _ = bench.submit(.getData("/a", watch: false), 2)
        _ = bench.meetServer()
        let effects = bench.answerHandshake(session: 0, timeout: 0)
        #expect(
            effects == [
                .fail(2, .sessionExpired, .notDone, detail: nil), .disconnect(attempt: 3),
                .endWatch(9, .sessionExpired), .enter(.expired),
            ])
        #expect(bench.session.deadline == nil)
        _ = bench.submit(.getData("/a", watch: false), 3)
        #expect(bench.effects() == [.fail(3, .sessionExpired, .notDone, detail: nil)])
    }

    @Test func `a reply out of order ends the connection`() throws {
        var bench = try SessionBench()
        bench.connect()
        _ = bench.submit(.getData("/a", watch: false), 1)
        _ = bench.submit(.getData("/b", watch: false), 2)
        let effects = bench.reply(2)
        #expect(effects.first == .disconnect(attempt: 1))
        #expect(bench.session.state == .suspended)
    }

    @Test func `an oversized frame ends the connection as soon as its length is read`() throws {
        var bench = try SessionBench { $0.configuration.maximumFrameBytes = 100 }
        bench.connect()
        let head: [UInt8] = [0, 0, 1, 0]
        _ = bench.session.receive(head.raw, on: bench.attempt, at: bench.now)
        #expect(bench.session.state == .suspended)
    }

    @Test func `a fragmented frame is consumed once, when it is complete`() throws {
        var bench = try SessionBench()
        bench.connect()
        _ = bench.submit(.getData("/a", watch: false), 1)
        bench.send()
        var frame = ByteBuffer()
        let start = frame.beginFrame()
        ReplyHeader(xid: 1, zxid: Zxid(3)).write(to: &frame)
        frame.endFrame(start)
        let bytes = Array(frame.readableBytesView)
        for count in 0..<bytes.count {
            let part = Array(bytes[..<count])
            #expect(bench.session.receive(part.raw, on: bench.attempt, at: bench.now) == 0)
        }
        #expect(bench.effects() == [])
        #expect(bench.session.receive(bytes.raw, on: bench.attempt, at: bench.now) == 20)
        #expect(bench.effects().count == 1)
    }

    @Test func `reconnect backoff grows each round, with jitter, up to its maximum`() throws {
        var bench = try SessionBench("a,b")
        bench.session.start(at: bench.now)
        _ = bench.effects()
        var pauses: [Int64] = []
        for _ in 0..<40 {
            bench.session.connectionLost(bench.attempt, at: bench.now)
            guard let deadline = bench.session.deadline else { break }
            pauses.append((deadline - bench.now).nanoseconds / 1_000_000)
            bench.now = deadline
            _ = bench.pass(.zero)
        }
        #expect(pauses.count == 40)
        #expect(pauses[0] <= 50)
        #expect((50...100).contains(pauses[1]) && (50...100).contains(pauses[2]))
        #expect((100...200).contains(pauses[3]))
        #expect(pauses.suffix(20).allSatisfy { (1000...2000).contains($0) })
        #expect(Set(pauses.suffix(20)).count > 10, "they are drawn by lot")
        #expect(bench.session.state == .connecting)
    }

    @Test func `close waits for earlier requests and refuses later ones`() throws {
        var bench = try SessionBench()
        bench.connect()
        _ = bench.submit(.getData("/a", watch: false), 1)
        bench.session.close(at: bench.now)
        _ = bench.submit(.getData("/a", watch: false), 2)
        #expect(bench.effects() == [.fail(2, .closed, .notDone, detail: nil)])
        #expect(
            bench.sentHeaders().map(\.type) == [
                OpCode.getData.rawValue, OpCode.closeSession.rawValue,
            ])
        #expect(bench.reply(1).count == 1)
        #expect(bench.reply(2) == [.disconnect(attempt: 1), .enter(.closed)])
    }

    @Test func `close times out if the server does not reply`() throws {
        var bench = try SessionBench { $0.closingLimit = .seconds(1) }
        bench.connect()
        bench.session.close(at: bench.now)
        #expect(bench.session.deadline == bench.now + .seconds(1))
        #expect(bench.pass(.seconds(1)) == [.disconnect(attempt: 1), .enter(.closed)])
    }

    @Test func `a cancelled request's reply is consumed and discarded`() throws {
        var bench = try SessionBench()
        bench.connect()
        let first = bench.submit(.getData("/a", watch: false), 1)
        _ = bench.submit(.getData("/b", watch: false), 2)
        bench.session.cancel(first)
        #expect(bench.effects() == [.fail(1, .cancelled, .notDone, detail: nil)])
        bench.session.cancel(first)
        #expect(bench.effects() == [])
        #expect(bench.reply(1) == [])
        #expect(bench.reply(2).count == 1)
    }

    @Test func `requests time out in deadline order, not submission order`() throws {
        var bench = try SessionBench()
        bench.connect()
        _ = bench.submit(.getData("/a", watch: false), 1, timeout: .milliseconds(30))
        _ = bench.submit(.getData("/a", watch: false), 2, timeout: .milliseconds(10))
        _ = bench.submit(.getData("/a", watch: false), 3)
        #expect(bench.session.deadline == bench.now + .milliseconds(10))
        #expect(bench.pass(.milliseconds(10)) == [.fail(2, .timedOut, .notDone, detail: nil)])
        #expect(bench.session.deadline == bench.now + .milliseconds(20))
        #expect(bench.pass(.milliseconds(20)) == [.fail(1, .timedOut, .notDone, detail: nil)])
    }

    @Test func `the chroot is added to request paths and stripped from event paths`() throws {
        var bench = try SessionBench("a:1/app")
        bench.connect()
        let watch = NewWatch(id: WatchID(1), watcher: 9, registration: .data)
        _ = bench.submit(.getData("/", watch: true), 1, watch: watch)
        let frame = try #require(bench.sentFrames().first)
        #expect(Array(frame[8...]) == [0, 0, 0, 4] + Array("/app".utf8) + [1])
        _ = bench.reply(1)
        #expect(
            bench.notify(.nodeDataChanged, "/app", zxid: 8) == [
                .event(9, WatchEvent(kind: .dataChanged, path: "/", zxid: Zxid(8)))
            ])
    }

    @Test func `an auth reply may overtake others, and a refused one ends the session`() throws {
        var bench = try SessionBench()
        bench.connect()
        _ = bench.submit(.getData("/a", watch: false), 1)
        _ = bench.submit(.auth(AuthPacket(scheme: "digest", auth: [1])), 2)
        #expect(bench.sentHeaders().map(\.xid) == [1, -4])
        #expect(bench.reply(-4, zxid: 0).count == 1)
        #expect(bench.reply(1).count == 1)
        bench.session.connectionLost(bench.attempt, at: bench.now)
        _ = bench.meetServer()
        _ = bench.answerHandshake()
        #expect(bench.sentHeaders().map(\.type) == [OpCode.auth.rawValue])
        let effects = bench.reply(-4, error: ZooKeeperError.authFailed.rawValue)
        #expect(effects.last == .enter(.authenticationFailed))
    }

    @Test func `requests wait for SASL, and fail if the server's proof is wrong`() throws {
        var bench = try SessionBench {
            $0.configuration.sasl = SASLCredential(user: "bob", password: "secret")
        }
        bench.session.start(at: bench.now)
        _ = bench.submit(.getData("/a", watch: false), 1)
        _ = bench.effects()
        _ = bench.meetServer()
        #expect(bench.answerHandshake() == [])
        #expect(bench.sentHeaders().map(\.type) == [OpCode.sasl.rawValue])
        let challenge = #"realm="zk-sasl-md5",nonce="n",charset=utf-8,algorithm=md5-sess"#
        #expect(bench.reply(1, zxid: 0) { $0.writeJute(Array(challenge.utf8)) } == [])
        #expect(bench.sentHeaders().map(\.type) == [OpCode.sasl.rawValue])
        // A server that cannot prove that it knows the password is none of ours.
        let effects = bench.reply(2, zxid: 0) { $0.writeJute(Array("rspauth=00".utf8)) }
        #expect(effects.last == .enter(.authenticationFailed))
        #expect(effects.contains(.fail(1, .authenticationFailed, .notDone, detail: nil)))
    }
}
