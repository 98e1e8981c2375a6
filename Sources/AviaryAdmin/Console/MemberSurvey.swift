import AviaryCore
import AviaryDoctor
import AviaryServer
import AviarySystem
import AviaryWire
import NIOCore
import Synchronization
import Zab

/// Collects the doctor's facts about every member. Other members are queried on their election
/// ports, because a member has no certificate for their client ports and may not know their
/// addresses.
final class MemberSurvey: Sendable {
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
        var rejections: [ServerID: (count: Int, time: Int64, status: MemberStatus)] = [:]
    }

    /// The minimum interval between surveys, however many browsers ask.
    private static let intervalMilliseconds: Int64 = 1000
    /// A survey older than this is not used as a baseline for rates.
    private static let maximumAgeMilliseconds: Int64 = 60_000
    /// An Apache server logs an error for each status request, so a member is queried less often
    /// after this many rejections.
    private static let rejectionsBeforeBackoff = 3
    private static let backoffMilliseconds: Int64 = 30_000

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
        let (own, configuration) = monitor.read { ($0.ownID, $0.ensemble) }
        let ids = [own] + (configuration?.members.map(\.id).filter { $0 != own } ?? [])
        let statuses = ids.map { id in
            id == own ? monitor.ownStatus(on: loop).map { .answers($0) } : status(of: id, on: loop)
        }
        let next = EventLoopFuture.whenAllSucceed(statuses, on: loop).map { [self] in
            result(of: Array(zip(ids, $0)), in: configuration, after: last)
        }
        state.withLock { $0.pending = next }
        return next.always { [self] outcome in
            state.withLock {
                $0.pending = nil
                $0.last = try? outcome.get()
                $0.rejections = $0.rejections.filter { ids.contains($0.key) }
            }
        }
    }

    private func status(of id: ServerID, on loop: any EventLoop) -> EventLoopFuture<MemberStatus> {
        let rejection = state.withLock { $0.rejections[id] }
        if let rejection, rejection.count >= Self.rejectionsBeforeBackoff,
            now - rejection.time < Self.backoffMilliseconds
        {
            return loop.makeSucceededFuture(rejection.status)
        }
        return monitor.status(of: id, on: loop).map { [self] status in
            state.withLock { state in
                guard case .rejected = status else {
                    state.rejections[id] = nil
                    return
                }
                state.rejections[id] = ((rejection?.count ?? 0) + 1, now, status)
            }
            return status
        }
    }

    private func result(
        of statuses: [(ServerID, MemberStatus)], in configuration: EnsembleConfiguration?,
        after last: Result?
    ) -> Result {
        let time = now
        let baseline = last.flatMap { time - $0.time < Self.maximumAgeMilliseconds ? $0 : nil }
        var facts = EnsembleFacts(
            members: [], seconds: Double(time - (baseline?.time ?? time)) / 1000)
        facts.configuration = configuration
        facts.wrongNames = nil
        facts.rootACL = monitor.read { $0.tree.acl(of: .root) }
        var examined: [String] = []
        for (id, status) in statuses.sorted(by: { $0.0 < $1.0 }) {
            let name = configuration == nil ? "this server" : "server \(id)"
            var sample = MemberSample()
            var reach = MemberFacts.Reach.answers
            switch status {
            case .answers(let answers):
                for (word, answer) in answers { sample.take(answer, to: word) }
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
