import AviaryWire
import Foundation
import TestSupport
import Testing
import Zab

@testable import AviaryConfiguration
@testable import AviaryServer

/// Links between members whose passwords differ, as those of the Helm chart's pods do for a while.
@Suite(.sessions)
struct MemberFallbackTests {
    private let directory: TemporaryDirectory

    init() throws { directory = try TemporaryDirectory() }

    private func peer(_ id: Int64, password: String, fallback: String?) async throws -> LinkPeer {
        let file = "\(directory.path)/jaas-\(id).conf"
        let module = "org.apache.zookeeper.server.auth.DigestLoginModule required"
        let jaas = """
            QuorumServer { \(module) user_member="\(password)"; };
            QuorumLearner { \(module) username="member" password="\(password)"; };
            """
        try jaas.write(toFile: file, atomically: false, encoding: .utf8)
        let text = """
            dataDir=/data
            clientPort=2181
            initLimit=10
            syncLimit=5
            server.1=127.0.0.1:2888:3888
            server.2=127.0.0.1:2889:3889
            quorum.auth.enableSasl=true
            quorum.auth.learnerRequireSasl=true
            quorum.auth.serverRequireSasl=true
            java.security.auth.login.config=\(file)
            """
        let (configuration, _) = try ZooCfg.parse(text, file: "zoo.cfg") { _ in "1" }
        let sasl = try MemberSASL(configuration)
        sasl?.setFallback(password: fallback)
        return try await LinkPeer(id, sasl: sasl)
    }

    @Test(arguments: [("new", "shared"), ("old", "other"), ("old", nil)] as [(String, String?)])
    func `members that share either password connect at the first attempt`(
        password: String, fallback: String?
    ) async throws {
        let one = try await peer(1, password: password, fallback: fallback)
        let two = try await peer(2, password: "old", fallback: "shared")
        try await withPeers(one, two) {
            try await two.order(.vote(.round(7), to: one.id))
            try await one.wait(for: "vote 7 from 2")
            try await two.order(.listen)
            try await one.order(.connect(to: two.id, LinkID(4)))
            try await one.wait(for: "leader 4")
        }
    }

    @Test(arguments: [("one", "other"), (nil, "other"), ("one", nil)] as [(String?, String?)])
    func `members that share neither password do not connect`(accepted: String?, sent: String?)
        async throws
    {
        let one = try await peer(1, password: "new", fallback: accepted)
        let two = try await peer(2, password: "old", fallback: sent)
        try await withPeers(one, two) {
            try await two.order(.vote(.round(7), to: one.id))
            try await eventually("the caller gives up") {
                two.logs.count(.warning, "cannot reach a server's election port") > 0
            }
            #expect(one.heard.isEmpty)
        }
    }
}
