import AviaryWire
import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct SessionPasswordTests {
    private static func keyed(_ secret: UInt8) -> SessionPasswords.Derivation {
        { id in id.password.map { $0 ^ secret } }
    }

    private static func authentication(_ step: SessionPasswords.Step?) -> Authentication {
        var authentication = Authentication(digest: nil)
        if let step {
            authentication.sessionPasswords = SessionPasswords(
                step, keyed: keyed(1), other: keyed(2))
        }
        return authentication
    }

    private static func connect(
        to harness: CoreHarness, _ session: SessionID = .none, password: [UInt8]? = nil
    ) throws -> (client: TestClient, response: ConnectResponse) {
        let client = try #require(harness.connect())
        client.shake(session: session, password: password)
        return (client, try #require(client.connectResponse()))
    }

    /// Secret 0 gives Apache's password, 1 is the server's, 2 its second, and 3 a stranger's.
    @Test(
        arguments: [
            (nil, 0, [0]), (.accept, 0, [0, 1, 2]), (.issue, 1, [0, 1, 2]), (.require, 1, [1, 2]),
        ] as [(SessionPasswords.Step?, UInt8, [UInt8])])
    func `each step issues one password at every connect, and accepts its own set`(
        step: SessionPasswords.Step?, issued: UInt8, accepted: [UInt8]
    ) throws {
        let harness = CoreHarness(authentication: Self.authentication(step))
        let first = try Self.connect(to: harness).response
        let id = first.session
        #expect(first.password == Self.keyed(issued)(id))

        for secret in 0...3 as ClosedRange<UInt8> {
            let response = try Self.connect(to: harness, id, password: Self.keyed(secret)(id))
                .response
            let expected = accepted.contains(secret) ? first : .refused(readOnly: false)
            #expect(response.session == expected.session && response.password == expected.password)
        }
    }

    @Test(arguments: [false, true])
    func `a wrong password leaves the owner its connection and its nodes`(isLocal: Bool) throws {
        let harness = CoreHarness(
            { $0.localSessions = isLocal }, authentication: Self.authentication(.require))
        let (owner, response) = try Self.connect(to: harness)
        #expect(owner.create("/lock", flags: isLocal ? 0 : 1)?.error == 0)

        let right = response.password
        let guesses = [
            response.session.password, [], Array(right.dropLast()), right + [0],
            right.dropLast() + [~right[15]],
        ]
        for guess in guesses {
            #expect(
                try Self.connect(to: harness, response.session, password: guess).response.session
                    == .none)
        }
        #expect(owner.set("/lock", "still mine")?.error == 0)
        #expect(!owner.isClosed)
    }

    @Test(arguments: [nil, .accept, .issue, .require] as [SessionPasswords.Step?])
    func `an id is marked at every step of a secret`(step: SessionPasswords.Step?) throws {
        let harness = CoreHarness(authentication: Self.authentication(step))
        let id = try Self.connect(to: harness).response.session
        #expect(id.rawValue >> 55 == (step == nil ? 0b10 : 0b11))
    }

    @Test(
        arguments: [
            (nil, false, true), (nil, true, false), (.accept, false, false), (.accept, true, false),
            (.require, false, false), (.require, true, false),
        ] as [(SessionPasswords.Step?, Bool, Bool)])
    func `where keys may differ, a follower refuses a password only once the session has ended`(
        step: SessionPasswords.Step?, isMarked: Bool, answers: Bool
    ) throws {
        let harness = CoreHarness.follower(authentication: Self.authentication(step))
        let id = SessionID(server: 2, hasSecretMark: isMarked, randomBits: 1 << 40)
        func answer() throws -> SessionID? {
            let client = try #require(harness.connect())
            client.shake(session: id, password: Self.keyed(3)(id))
            let response = client.connectResponse()
            #expect(client.isClosed)
            #expect(harness.saidToLeader().isEmpty)
            return response?.session
        }

        harness.decide(
            .createSession(timeoutMilliseconds: 10_000), .createSession, session: id, cxid: 0,
            zxid: zxid(1, 1))
        _ = harness.saidToLeader()
        #expect(try answer() == (answers ? SessionID.none : nil))

        harness.decide(
            .closeSession(ephemerals: []), .closeSession, session: id, cxid: 1, zxid: zxid(1, 2))
        _ = harness.saidToLeader()
        #expect(try answer() == SessionID.none)
    }

    /// No other member knows a local session, so its client has nowhere else to go.
    @Test(arguments: [false, true])
    func `a leader answers an unverified password only for a local session, and keeps the owner`(
        isLocal: Bool
    ) throws {
        let harness = CoreHarness.leader(authentication: Self.authentication(.require)) {
            $0.localSessions = isLocal
        }
        let (owner, response) = try Self.connect(to: harness)

        let other = try #require(harness.connect())
        other.shake(session: response.session, password: Self.keyed(3)(response.session))
        #expect(other.connectResponse()?.session == (isLocal ? SessionID.none : nil))
        #expect(other.isClosed)
        #expect(owner.create("/mine")?.error == 0)
    }
}
