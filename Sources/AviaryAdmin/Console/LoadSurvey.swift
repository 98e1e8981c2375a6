import AviaryCore
import AviaryLoad
import AviaryServer
import AviaryWire
import NIOCore
import NIOHTTP1
import NIOPosix

/// Turns the results of `MemberSurvey` into every member's load, for the Activity page.
struct LoadSurvey: Sendable {
    private static let periods = [10, 60, 600]
    private static let rowLimit = 10

    let monitor: Monitor

    func response(to request: AdminRequest) -> AdminResponse {
        guard let seconds = Int(request.value("seconds") ?? "10"), Self.periods.contains(seconds)
        else {
            return .error("seconds must be 10, 60 or 600.", .badRequest)
        }
        guard let measure = LoadRanking.Measure(rawValue: request.value("sort") ?? "work") else {
            return .error("sort must be work, requests, bytes, events or errors.", .badRequest)
        }
        let subtree = request.value("path")
        guard Path(subtree ?? "/").isValid else {
            return .error("path must be an absolute path.", .badRequest)
        }
        let caller = request.principal.caller
        return .later { loop in
            monitor.survey(loadSeconds: seconds, on: loop).flatMap { survey in
                NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
                    let answers = survey.members.map {
                        (name: survey.name(of: $0.id), answer: answer(in: $0.load, for: caller))
                    }
                    let summary = LoadSummary(
                        answers, by: [.client, .path, .operation], measure: measure,
                        subtree: subtree, limit: Self.rowLimit)
                    return AdminResponse.json(.encoded(jsonLine(summary)))
                }
            }.recover { _ in .busy }
        }
    }

    private func answer(in load: MemberStatus?, for caller: Caller) -> LoadSummary.Answer {
        let rejection = LoadSummary.Answer.problem(
            "does not report its load; it may run Apache ZooKeeper")
        switch load {
        case .answers(let answers):
            guard let text = answers[LoadQuery.word] else {
                return .problem("does not have load in its 4lw.commands.whitelist")
            }
            guard let report = LoadReport(json: text) else { return rejection }
            return .report(monitor.redacted(report, for: caller))
        case .unreachable(let reason): return .problem("is unreachable (\(reason))")
        case .timedOut: return .problem("does not answer")
        case .rejected, nil: return rejection
        }
    }
}
