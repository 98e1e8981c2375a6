import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore
@testable import AviaryLoad

@Suite(.unit)
struct LoadTests {
    private let harness = CoreHarness()

    private func measure(_ body: () -> Void) -> LoadReport {
        var history = harness.history()
        body()
        harness.record(into: &history)
        return harness.report(of: history)
    }

    private func top(_ report: LoadReport, by grouping: LoadRanking.Grouping) throws
        -> LoadRanking.Row
    {
        try #require(LoadRanking(report).rows(by: grouping, limit: 1).first)
    }

    @Test func `a client's requests, bytes and errors are counted exactly`() throws {
        let client = harness.client(host: "10.0.0.1")
        let report = measure {
            for _ in 0..<300 { _ = client.exists("/missing") }
            _ = client.delete("/gone")
            harness.core.resetConnectionStatistics()
        }
        var expected = LoadCounts(
            work: 301 * 8 + 24, requests: 301, bytesIn: 301 * 25, bytesOut: 301 * 20)
        expected.errors = 301
        let row = try top(report, by: .client)
        #expect(row.counts == expected)
        #expect([row.client?.host, row.path, row.operation] == ["10.0.0.1", "/missing", "exists"])
        #expect(LoadReport(json: jsonLine(report)) == report)
    }

    @Test func `many distinct paths are shown as their common prefix`() throws {
        let client = harness.client()
        let report = measure {
            for index in 0..<1000 { _ = client.exists("/app/queue/item-\(index)/state") }
        }
        #expect(try top(report, by: .path).name == "/app/queue")
        #expect(LoadRanking(report, subtree: "/ap").rows(by: .client, limit: 1).isEmpty)
    }

    @Test func `watch events are charged to the writer and the written path`() throws {
        let writer = harness.client(host: "10.0.0.1")
        _ = writer.create("/flag")
        for _ in 0..<50 { _ = harness.client().get("/flag", watch: true) }
        let row = try top(measure { _ = writer.set("/flag", "1") }, by: .client)
        #expect(row.client?.host == "10.0.0.1" && row.counts.events == 50 && row.path == "/flag")
    }

    @Test func `closed connections are summed by host`() throws {
        let report = measure { for _ in 0..<20 { harness.client(host: "10.0.0.2").disconnect() } }
        let row = try top(report, by: .client)
        #expect(row.name == "10.0.0.2 (other connections)" && row.counts.connects == 20)
    }

    @Test func `no count is lost beyond the limits on clients`() {
        let report = measure {
            for index in 0..<5000 {
                harness.connect(host: ByteString("10.0.\(index / 256).\(index % 256)"))?
                    .disconnect()
            }
        }
        #expect(report.clients.count <= LoadPeriod.maximumClients)
        #expect(report.clients.map(\.counts.connects).reduce(0, +) == 5000)
    }

    @Test func `values and credentials are not recorded`() {
        let client = harness.client()
        let report = measure {
            _ = client.ask(.auth) {
                $0.writeInteger(Int32(0))
                $0.writeText("digest")
                $0.writeText("bob:hunter2")
            }
            _ = client.create("/a", "/hunter2")
            _ = client.ask(.sasl) { $0.writeText("/hunter2") }
        }
        #expect(
            jsonLine(report).contains("digest:")
                && !jsonLine(report).lowercased().contains("hunter2"))
    }

    @Test func `a hidden or deleted node's descendants are not discoverable`() {
        let client = harness.client()
        _ = client.create("/app")
        let acl = [ACL(.all, "ip", "10.0.0.1")]
        _ = client.ask(.create) { $0.writeCreate("/app/private", acl: acl) }
        let shown = ["/", "/app", "/app/private", "/app/private/key", "/app/deleted/key"].map {
            String(
                decoding: harness.core.reader(with: []).discoverablePrefix(
                    of: Array($0.utf8), in: harness.core.tree), as: UTF8.self)
        }
        #expect(shown == ["/", "/app", "/app", "/app", "/app/deleted"])
    }

    @Test func `the history covers ten minutes with a bounded number of samples`() {
        let client = harness.client()
        var history = harness.history()
        for second in 0..<700 {
            for index in 0..<10 { _ = client.exists("/\(second / 20)/\(second)-\(index)") }
            harness.record(into: &history)
        }
        let report = harness.report(of: history, seconds: 600)
        #expect((600...660).contains(report.seconds))
        #expect(report.clients.map(\.counts.requests) == [Int(report.seconds) * 10])
        #expect(!report.samples.contains { $0.path?.hasPrefix("/0/") == true })
        #expect(history.sampleCount <= 11 * (64 + 256))
    }

    @Test func `the sampler's estimates are unbiased for light and heavy requests`() {
        var sampler = RequestSampler(seed: 1)
        var estimates: [OpCode: Int] = [:]
        let path = Array("/a".utf8)
        for _ in 0..<200 {
            for index in 0..<1000 {
                let (code, work): (OpCode, Int) =
                    index == 500
                    ? (.getChildren, 4000) : index % 2 == 0 ? (.exists, 8) : (.setData, 32)
                if sampler.selects(work: work) {
                    sampler.add(
                        LoadCounts(work: work, requests: 1), code, at: path.raw, by: LoadSource())
                }
            }
            for sample in sampler.take() {
                estimates[sample.operation, default: 0] += sample.counts.requests
            }
        }
        #expect(estimates[.getChildren] == 200)
        #expect(
            [estimates[.exists], estimates[.setData]].allSatisfy {
                (90_000...110_000).contains($0 ?? 0)
            })
    }

    @Test func `shedding closes a share of the connections and keeps their sessions`() {
        let clients = (0..<8).map { harness.client(host: $0 < 4 ? "10.0.0.1" : "10.0.0.2") }
        let order = Shedding(percentage: 50, host: "10.0.0.2")
        #expect(harness.core.shed(order, seed: 1, into: &harness.effects) == 2)
        for client in clients { _ = client.replies() }
        #expect(clients[..<4].allSatisfy { !$0.isClosed } && clients.count(where: \.isClosed) == 2)
        #expect(harness.core.sessionCount == 8)
    }
}
