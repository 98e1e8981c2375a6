import TestSupport
import Testing
import Zab

@testable import AviaryServer
@testable import AviarySystem

@Suite(.sessions)
struct MonitorTextTests {
    @Test func `per-namespace metrics are prefixed with the namespace`() {
        var metrics = Metrics()
        var summary = Distribution()
        for value in [3, 4] { summary.add(Int64(value)) }
        metrics.summary("read_per_namespace", summary, of: "app")
        metrics.gauge("quota_count_limit_per_namespace", -1, of: "app")
        #expect(
            MonitorText(metrics).text == """
                zk_avg_app_read_per_namespace\t3.5
                zk_min_app_read_per_namespace\t3
                zk_max_app_read_per_namespace\t4
                zk_cnt_app_read_per_namespace\t2
                zk_sum_app_read_per_namespace\t7
                zk_app_quota_count_limit_per_namespace\t-1

                """)
    }

    /// Telegraf gives up at the first line that is no key and value.
    @Test func `whitespace and non-ASCII characters in metric names become underscores`() {
        var metrics = Metrics()
        metrics.counter("quota_exceeded_error_per_namespace", 1, of: "my app\t2 ü")
        #expect(
            MonitorText(metrics).text == "zk_my_app_2___quota_exceeded_error_per_namespace\t1\n")
    }

    @Test func `the build date is converted to ISO 8601`() {
        #expect(AviaryVersion.isoDate("Feb  1 2026") == "2026-02-01")
        #expect(AviaryVersion.isoDate("Dec 23 2026") == "2026-12-23")
    }
}
