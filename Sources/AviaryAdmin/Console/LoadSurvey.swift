import AviaryCore
import AviaryLoad
import AviaryServer
import AviarySystem
import AviaryWire
import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization
import Zab

/// Collects every member's load for the Activity page.
final class LoadSurvey: Sendable {
    private typealias Answers = [(name: String, answer: LoadSummary.Answer)]

    private static let periods = [10, 60, 600]
    private static let rowLimit = 10
    /// The minimum interval between two surveys of one period, however many browsers ask.
    private static let intervalMilliseconds: Int64 = 1000
    /// An Apache server logs an error for each request, so a member that rejects one is left alone this long.
    private static let backoffMilliseconds: Int64 = 30_000

    private let monitor: Monitor
    private let surveys = Mutex<[Int: (time: Int64, answers: EventLoopFuture<Answers>)]>([:])
    private let rejections = Mutex<[ServerID: Int64]>([:])
    private var now: Int64 { Clock.now.monotonicMilliseconds }

    init(_ monitor: Monitor) { self.monitor = monitor }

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
        return .later { [self] loop in
            current(seconds, on: loop).flatMap { [self] answers in
                NIOThreadPool.singleton.runIfActive(eventLoop: loop) { [self] in
                    let shown = redacted(answers, for: caller)
                    let summary = LoadSummary(
                        shown, by: [.client, .path, .operation], measure: measure, subtree: subtree,
                        limit: Self.rowLimit)
                    return AdminResponse.json(.encoded(jsonLine(summary)))
                }
            }.recover { _ in .busy }
        }
    }

    private func redacted(_ answers: Answers, for caller: Caller) -> Answers {
        answers.map { name, answer in
            guard case .report(let report) = answer else { return (name, answer) }
            return (name, .report(monitor.redacted(report, for: caller)))
        }
    }

    /// Always called on the same event loop.
    private func current(_ seconds: Int, on loop: any EventLoop) -> EventLoopFuture<Answers> {
        if let last = surveys.withLock({ $0[seconds] }), now - last.time < Self.intervalMilliseconds
        {
            return last.answers
        }
        let (own, configuration) = monitor.read { ($0.ownID, $0.ensemble) }
        let ids = Set([own] + (configuration?.members.map(\.id) ?? [])).sorted()
        let futures = ids.map { id in
            id == own
                ? monitor.load(seconds: seconds, on: loop).map { .report($0) }
                : ask(id, seconds, on: loop)
        }
        let answers = EventLoopFuture.whenAllSucceed(futures, on: loop).map { answers -> Answers in
            zip(ids, answers).map { (configuration == nil ? "this server" : "server \($0)", $1) }
        }
        surveys.withLock { $0[seconds] = (now, answers) }
        return answers
    }

    private func ask(_ id: ServerID, _ seconds: Int, on loop: any EventLoop) -> EventLoopFuture<
        LoadSummary.Answer
    > {
        let rejection = LoadSummary.Answer.problem(
            "does not report its load; it may run Apache ZooKeeper or an earlier release")
        if let time = rejections.withLock({ $0[id] }), now - time < Self.backoffMilliseconds {
            return loop.makeSucceededFuture(rejection)
        }
        return monitor.status(of: id, loadSeconds: seconds, on: loop).map { [self] status in
            switch status {
            case .answers(let answers):
                guard let text = answers[LoadQuery.word] else {
                    return .problem("does not have load in its 4lw.commands.whitelist")
                }
                return LoadReport(json: text).map { .report($0) } ?? rejection
            case .unreachable(let reason): return .problem("is unreachable (\(reason))")
            case .timedOut: return .problem("does not answer")
            case .rejected:
                rejections.withLock { $0[id] = now }
                return rejection
            }
        }
    }
}
