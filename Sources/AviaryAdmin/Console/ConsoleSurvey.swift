import AviaryCore
import AviaryDoctor
import AviaryServer
import AviarySystem
import AviaryWire
import NIOCore
import Synchronization
import Zab

/// Turns the results of `MemberSurvey` into the doctor's facts about every member.
final class ConsoleSurvey: Sendable {
    struct Result: Sendable {
        let facts: EnsembleFacts
        /// The names of the serving members that answered every four-letter word.
        let examined: [String]
        /// When the survey was completed, in monotonic milliseconds.
        let time: Int64
    }

    private struct State {
        var last: Result?
        var pending: EventLoopFuture<Result>?
    }

    /// The minimum interval between surveys, however many browsers ask.
    private static let intervalMilliseconds: Int64 = 1000
    /// A survey older than this is not used as a baseline for rates.
    private static let maximumAgeMilliseconds: Int64 = 60_000

    private let monitor: Monitor
    private let state = Mutex(State())
    private var now: Int64 { Clock.now.monotonicMilliseconds }

    init(_ monitor: Monitor) { self.monitor = monitor }

    func response(_ json: @escaping @Sendable (Result) -> AdminJSON) -> AdminResponse {
        .later { [self] loop in
            current(on: loop).map { .json(json($0)) }.recover { _ in .busy }
        }
    }

    /// Returns the current survey. Always called on the same event loop.
    private func current(on loop: any EventLoop) -> EventLoopFuture<Result> {
        let (last, pending) = state.withLock { ($0.last, $0.pending) }
        if let pending { return pending }
        if let last, now - last.time < Self.intervalMilliseconds {
            return loop.makeSucceededFuture(last)
        }

        let next = monitor.survey(on: loop).map { [self] in result(of: $0, after: last) }
        state.withLock { $0.pending = next }
        return next.always { [self] outcome in
            state.withLock {
                $0.pending = nil
                $0.last = try? outcome.get()
            }
        }
    }

    private func result(of survey: MemberSurvey.Result, after last: Result?) -> Result {
        let configuration = survey.configuration
        let time = now
        let baseline = last.flatMap { time - $0.time < Self.maximumAgeMilliseconds ? $0 : nil }
        var facts = EnsembleFacts(
            members: [], seconds: Double(time - (baseline?.time ?? time)) / 1000)
        facts.configuration = configuration
        facts.wrongNames = nil
        facts.rootACL = monitor.read { $0.tree.acl(of: .root) }
        var examined: [String] = []
        for (id, status) in survey.members.map({ ($0.id, $0.status) }) {
            let name = survey.name(of: id)
            var sample = MemberSample()
            var reach = MemberFacts.Reach.answers
            switch status {
            case .answers(let answers):
                for (word, answer) in answers where word != MemberStatus.timeKey {
                    sample.take(answer, to: word)
                }
                let isComplete = MemberStatus.words.allSatisfy { answers[$0] != nil }
                if isComplete, sample.mode != nil { examined.append(name) }
            case .unreachable(let reason): reach = .refused("is unreachable (\(reason))")
            case .timedOut: reach = .silent
            case .rejected(let reason):
                facts.failedGuesses[id] = reason
                continue
            }
            let before = baseline?.facts.members.first { $0.name == name }?.now ?? sample
            var member = MemberFacts(name, reach: reach, before: before, now: sample)
            member.listedAs = configuration?.member(id)?.id
            facts.members.append(member)
        }
        return Result(facts: facts, examined: examined, time: time)
    }
}
