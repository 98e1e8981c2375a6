import AviaryCore
import AviaryLoad
import AviaryText
import AviaryWire

extension DoctorCheck {
    /// Requests that took less are listed by `aviary top`, but do not make a finding.
    private static let notableMilliseconds: Int32 = 1000

    /// Explains a latency. It is only `info`, since other checks judge the disk and the quorum.
    static let slowRequests = ofValues("slow-requests") { member, facts in
        guard let report = member.now.load else {
            guard let count = member.growth("slow_requests_total"), count > 0 else { return nil }
            return (
                .info, "\(member.name) has just answered \(count.whole) requests slowly.",
                "aviary top --slow, or the console's Activity page, shows where they waited."
            )
        }
        let notable = report.slow.filter { $0.waits.total >= notableMilliseconds }
        guard let worst = notable.filter({ !$0.cause.isCausedByClient }).worst ?? notable.worst
        else { return nil }
        let request =
            "\(worst.operation)\(worst.path.map { " " + $0 } ?? "") from \(worst.client.name)"
        return (
            .info,
            "\(member.name) had slow requests in the last ten minutes. \(Path.shown(Array(request.utf8))) "
                + "waited \(worst.waits.total) ms, mostly for \(worst.cause.phrase).",
            [worst.cause.advice, facts.busiestClient].compactMap(\.self).joined(separator: " ")
        )
    }
}

extension WaitCause {
    fileprivate var advice: String {
        switch self {
        case .disk: "Check the disk of its transaction log."
        case .quorum:
            "Check the other members' disks, the network between the members, and the log for an election."
        case .admission, .earlierRequests: "Find the source of the load with aviary top."
        case .tenantLimit: "If the limit is not intended, raise it and reload the configuration."
        case .socket: "The client does not read its replies; check its process and its network."
        }
    }
}

extension EnsembleFacts {
    /// A sentence that names the client with the most load; nil if none has a notable share.
    var busiestClient: String? {
        let report = LoadReport(
            merging: members.compactMap { member in member.now.load.map { (member.name, $0) } })
        guard let row = LoadRanking(report).rows(by: .client, limit: 1).first,
            (0.25...1).contains(row.share), let path = row.path
        else { return nil }
        let sentence =
            "\(row.name) causes \((100 * row.share).whole)% of the measured load, mostly at \(path)."
        return Path.shown(Array(sentence.utf8))
    }
}
