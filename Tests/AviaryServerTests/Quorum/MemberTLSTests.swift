import AviaryTLS
import AviaryWire
import Foundation
import NIOCore
import TestSupport
import Testing
import Zab

@testable import AviaryConfiguration
@testable import AviaryServer

/// Who is let in between members with TLS. `test_member_security.py` asks whole servers.
@Suite(.sessions)
struct MemberTLSTests {
    /// Certificates that anybody may know; their README says what each is.
    private static let keys = fixture("security").path

    private static func tls(
        _ certificate: String?, _ lines: String...
    ) throws -> MemberTLS? {
        let keyStore = certificate.map { "ssl.quorum.keyStore.location=\(keys)/\($0)" }
        let text = """
            dataDir=/data
            clientPort=2181
            initLimit=10
            syncLimit=5
            server.1=127.0.0.1:2888:3888
            server.2=127.0.0.1:2889:3889
            \(keyStore ?? "")
            ssl.quorum.trustStore.location=\(keys)/ca.pem
            \(lines.joined(separator: "\n"))
            """
        let (configuration, _) = try ZooCfg.parse(text, file: "zoo.cfg") { _ in "1" }
        return try MemberTLS(configuration, nil, LogRecorder().logger)
    }

    private static func pair(
        _ one: MemberTLS?, _ other: MemberTLS?
    ) async throws -> (LinkPeer, LinkPeer) {
        // A busy machine may lose what asks the other member to call back, which is then asked again.
        let settings = PeerLinkSettings.test.with { $0.connectBackTime = .seconds(5) }
        return (
            try await LinkPeer(1, settings, tls: one), try await LinkPeer(2, settings, tls: other)
        )
    }

    @Test(arguments: [(1, 2), (2, 1)])
    func `votes and packets flow both ways, whichever member connects first`(
        first: Int, second: Int
    ) async throws {
        let tls = try Self.tls("server.pem", "sslQuorum=true")
        let (one, two) = try await Self.pair(tls, tls)
        try await withPeers(one, two) {
            let (speaker, listener) = first == 1 ? (one, two) : (two, one)
            try await speaker.order(.vote(.round(7), to: listener.id))
            try await listener.wait(for: "vote 7 from \(speaker.id)")
            try await listener.order(.vote(.round(8), to: speaker.id))
            try await speaker.wait(for: "vote 8 from \(listener.id)")

            // The learner is early: what it says with the end of its handshake is kept for the leader.
            try await speaker.order(.connect(to: listener.id, LinkID(4)))
            try await speaker.wait(for: "leader 4")
            let info = LearnerInfo(server: speaker.id, configurationVersion: .zero)
            try await speaker.order(.sendToLeader(.followerInfo(info, accepted: .zero), LinkID(4)))
            try await listener.order(.listen)
            try await listener.wait(for: "learner 1", "1 says info \(speaker.id)")
            try await listener.order(.sendToLearner(.commit(Zxid(5)), LinkID(1)))
            try await speaker.wait(for: "4 orders commit 5")
        }
    }

    @Test(arguments: [
        ["portUnification=true"], ["portUnification=true", "sslQuorum=true"],
    ])
    func `portUnification works with a plaintext peer unless sslQuorum is on`(lines: [String])
        async throws
    {
        let tls = try Self.tls("server.pem", lines.joined(separator: "\n"))
        let (one, two) = try await Self.pair(nil, tls)
        try await withPeers(one, two) {
            try await one.order(.vote(.round(7), to: two.id))
            if lines.count == 1 {
                try await two.wait(for: "vote 7 from 1")
            } else {
                // It calls back with TLS, which the other does not take yet, and both say so.
                try await eventually("both log it") {
                    one.logs.count(.warning, "rejected a member's connection") > 0
                        && two.logs.count(.warning, "cannot reach a server's election port") > 0
                }
            }
        }
    }

    @Test func `a TLS-only member rejects plaintext connections`() async throws {
        let (one, two) = try await Self.pair(try Self.tls("server.pem", "sslQuorum=true"), nil)
        try await withPeers(one, two) {
            let link = try RawLink(connectingTo: one.electionPort)
            link.introduce(2)
            #expect(link.isClosed)
            #expect(one.logs.count(.warning, "rejected a member's connection") == 1)
            #expect(one.heard.isEmpty)
        }
    }

    @Test(arguments: [
        ("server-cnonly.pem", "", false), ("server-wronghost.pem", "", false),
        ("server-wronghost.pem", "ssl.quorum.hostnameVerification=false", true),
        ("server-serverauth.pem", "ssl.quorum.hostnameVerification=false", false),
        ("client.pem", "ssl.quorum.hostnameVerification=false", false),
        ("server-otherca.pem", "", false), ("server-expired.pem", "", false),
        ("server-chain.pem", "", true), ("server-ec.pem", "", true),
    ])
    func `a member's certificate must be valid for both TLS roles and for its host`(
        certificate: String, line: String, isLetIn: Bool
    ) async throws {
        let (caller, called) = try await Self.pair(
            try Self.tls(certificate, "sslQuorum=true", line),
            try Self.tls("server.pem", "sslQuorum=true", line))
        try await withPeers(caller, called) {
            try await caller.order(.vote(.round(7), to: called.id))
            if isLetIn { return try await called.wait(for: "vote 7 from 1") }
            try await eventually("the refusal is logged") {
                called.logs.count(.warning, "rejected a member's connection") == 1
            }
            #expect(called.heard.isEmpty)
        }
    }

    @Test func `TLS without a certificate is refused with the key to set`() throws {
        let error = #expect(throws: LaunchError.self) {
            try Self.tls(nil, "sslQuorum=true")
        }
        #expect(error?.exitCode == 2)
        #expect(error?.message.contains("ssl.quorum.keyStore.location is not set") == true)
    }

    @Test func `a silent connection is closed after the TLS detection timeout`() async throws {
        let tls = try Self.tls(
            "server.pem", "sslQuorum=true", "ssl.quorum.handshakeDetectionTimeoutMillis=50")
        let peer = try await LinkPeer(1, tls: tls)
        try await withPeers(peer) {
            for port in [peer.electionPort, peer.quorumPort] {
                let link = try RawLink(connectingTo: port)
                #expect(link.isClosed)
            }
        }
    }

    @Test func `a connection over the limit of concurrent handshakes is closed`() async throws {
        let settings = PeerLinkSettings.test.with { $0.maximumUnidentified = 2 }
        let peer = try await LinkPeer(
            1, settings, tls: try Self.tls("server.pem", "sslQuorum=true"))
        try await withPeers(peer) {
            let silent = [
                try RawLink(connectingTo: peer.electionPort),
                try RawLink(connectingTo: peer.electionPort),
            ]
            #expect(try RawLink(connectingTo: peer.electionPort).isClosed)
            #expect(silent.count == 2)
        }
    }
}
