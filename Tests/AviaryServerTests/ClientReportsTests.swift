import AviaryWire
import Logging
import TestSupport
import Testing

@testable import AviaryCore
@testable import AviaryServer

/// What the log says of clients, and how often.
@Suite(.sessions)
struct ClientReportsTests {
    private let recorder = LogRecorder()
    private let remote = RemoteAddress(host: "10.0.0.7", port: 4000)

    private func refuse(_ reports: inout ClientReports, at time: Int64, _ end: ConnectionEnd) {
        reports.log(
            EndedConnection(remote: remote, session: .none, end: end), to: recorder.logger, at: time
        )
    }

    @Test func `warnings over five a minute for one reason are suppressed and counted`() {
        var reports = ClientReports()
        let text =
            "Too many connections from 10.0.0.7 - max is 60; if its programs need more, raise "
            + "maxClientCnxns"
        for _ in 0..<20 { refuse(&reports, at: 1000, .tooManyOfAddress(limit: 60)) }
        refuse(&reports, at: 1000, .largeRequests(limit: 5))
        #expect(recorder.count(.warning, text) == 5)
        #expect(recorder.count(.debug, text) == 15)
        reports.logHeldBack(to: recorder.logger, at: 50_000)
        let held =
            "15 similar messages suppressed in that minute: too many connections from an address"
        #expect(recorder.count(.warning, held) == 0)
        reports.logHeldBack(to: recorder.logger, at: 61_000)
        reports.logHeldBack(to: recorder.logger, at: 61_000)
        #expect(recorder.count(.warning, held) == 1)
    }

    @Test func `a session expiry is logged with ZooKeeper's message`() {
        var reports = ClientReports()
        reports.logExpiry(
            of: SessionID(0x1f), timeoutMilliseconds: 4000, to: recorder.logger, at: 0)
        #expect(recorder.count(.info, "Expiring session 0x1f, timeout of 4000ms exceeded") == 1)
    }

    @Test func `an IPv6 address with a port is printed in brackets`() {
        #expect(remote.text == "10.0.0.7:4000")
        #expect(RemoteAddress(host: "0:0:0:0:0:0:0:1", port: 5).text == "[0:0:0:0:0:0:0:1]:5")
    }
}
