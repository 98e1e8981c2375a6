import AviaryCore
import AviaryLoad
import AviarySystem
package import AviaryWire
package import NIOCore
import Synchronization
package import Zab

/// Asks every member for its status, for the console and the word `mbrs`. The other members are
/// asked on their election ports, because a member has no certificate for their client ports and
/// may not know their addresses. That needs no quorum.
///
/// Surveys run one at a time, and callers share the next one. So their number is bounded however
/// many callers ask, and no result is older than its request.
package final class MemberSurvey: Sendable {
    package struct Member: Sendable {
        package let id: ServerID
        package let status: MemberStatus
        /// How far the member's clock is ahead of this server's, in milliseconds.
        var clockOffset: Int64?
        /// The outcome of the request for its load; nil if none was sent. The answer to
        /// `LoadQuery.word` is the JSON of a `LoadReport`, which is not redacted for the caller yet.
        package var load: MemberStatus?
    }

    package struct Result: Sendable {
        /// Nil if the server is standalone.
        package let configuration: EnsembleConfiguration?
        /// In the order of their ids, including this server.
        package let members: [Member]

        package func name(of id: ServerID) -> String {
            configuration == nil ? "this server" : "server \(id)"
        }
    }

    struct Busy: Error {}

    private struct State {
        /// The surveys that have not begun, in their order.
        var waiting: [(loadSeconds: Int?, result: EventLoopFuture<Result>)] = []
        /// The time at which the last of all surveys ends.
        var end: EventLoopFuture<NIODeadline>?
        var rejections: [ServerID: (count: Int, time: Int64, status: MemberStatus)] = [:]
    }

    /// The minimum time between the end of one survey and the start of the next.
    private static let pause = TimeAmount.milliseconds(250)
    /// Only requests for the load of different periods need a survey each.
    private static let maximumWaiting = 4
    /// An Apache server logs an error for each status request, so a member is queried less often
    /// after this many rejections.
    private static let rejectionsBeforeBackoff = 3
    private static let backoffMilliseconds: Int64 = 30_000

    /// Changed only on the main loop.
    private let state = Mutex(State())
    private var now: Int64 { Clock.now.monotonicMilliseconds }

    /// The next survey that begins. Call this on the main loop.
    ///
    /// - Parameter loadSeconds: if set, the members also report their load during that time.
    func next(by monitor: Monitor, loadSeconds: Int?) -> EventLoopFuture<Result> {
        let loop = monitor.driver.mainLoop
        let waiting = state.withLock { $0.waiting }
        if let shared = waiting.first(where: { loadSeconds == nil || $0.loadSeconds == loadSeconds }
        ) {
            return shared.result
        }
        guard waiting.count < Self.maximumWaiting else { return loop.makeFailedFuture(Busy()) }

        let previousEnd = state.withLock { $0.end } ?? loop.makeSucceededFuture(.now() - Self.pause)
        let result = previousEnd.flatMap { end in
            loop.flatScheduleTask(deadline: end + Self.pause) {
                self.state.withLock { $0.waiting.removeFirst(1) }
                return self.run(by: monitor, loadSeconds: loadSeconds)
            }.futureResult
        }

        let end = result.map { _ in NIODeadline.now() }.recover { _ in .now() }
        state.withLock {
            $0.waiting.append((loadSeconds, result))
            $0.end = end
        }
        return result
    }

    private func run(by monitor: Monitor, loadSeconds: Int?) -> EventLoopFuture<Result> {
        let (own, configuration) = monitor.read { ($0.ownID, $0.ensemble) }
        let ids = Set([own] + (configuration?.members.map(\.id) ?? [])).sorted()
        state.withLock { $0.rejections = $0.rejections.filter { ids.contains($0.key) } }

        let members = ids.map { id in
            id == own
                ? askItself(id, monitor, loadSeconds: loadSeconds)
                : ask(id, monitor, loadSeconds: loadSeconds)
        }
        return EventLoopFuture.whenAllSucceed(members, on: monitor.driver.mainLoop).map {
            Result(configuration: configuration, members: $0)
        }
    }

    private func askItself(_ id: ServerID, _ monitor: Monitor, loadSeconds: Int?)
        -> EventLoopFuture<Member>
    {
        let loop = monitor.driver.mainLoop
        let member = monitor.ownStatus(on: loop).map {
            Member(id: id, status: .answers($0), clockOffset: 0)
        }
        guard let loadSeconds else { return member }

        return member.and(monitor.load(seconds: loadSeconds, on: loop)).map { member, load in
            var member = member
            member.load = .answers([LoadQuery.word: jsonLine(load)])
            return member
        }
    }

    private func ask(_ id: ServerID, _ monitor: Monitor, loadSeconds: Int?)
        -> EventLoopFuture<Member>
    {
        let loop = monitor.driver.mainLoop
        if let rejection = state.withLock({ $0.rejections[id] }),
            rejection.count >= Self.rejectionsBeforeBackoff,
            now - rejection.time < Self.backoffMilliseconds
        {
            return loop.makeSucceededFuture(Member(id: id, status: rejection.status))
        }

        let askedAt = Clock.wallMilliseconds
        let member = monitor.status(of: id, on: loop).map { status in
            self.countRejection(in: status, by: id)
            return Member(id: id, status: status, clockOffset: status.clockOffset(since: askedAt))
        }
        guard let loadSeconds else { return member }

        let load = monitor.status(of: id, loadSeconds: loadSeconds, on: loop)
        return member.and(load).map { member, load in
            var member = member
            member.load = load
            return member
        }
    }

    private func countRejection(in status: MemberStatus, by id: ServerID) {
        state.withLock { state in
            guard case .rejected = status else {
                state.rejections[id] = nil
                return
            }
            state.rejections[id] = ((state.rejections[id]?.count ?? 0) + 1, now, status)
        }
    }
}

extension Monitor {
    /// The result of the next `MemberSurvey`. It fails if too many surveys are waiting.
    package func survey(loadSeconds: Int? = nil, on loop: any EventLoop)
        -> EventLoopFuture<MemberSurvey.Result>
    {
        driver.mainLoop.flatSubmit { self.memberSurvey.next(by: self, loadSeconds: loadSeconds) }
            .hop(to: loop)
    }
}

extension MemberStatus {
    /// The smallest offset that explains the member's time, which it read between `askedAt` and now.
    fileprivate func clockOffset(since askedAt: Int64) -> Int64? {
        guard case .answers(let answers) = self,
            let time = answers[Self.timeKey].flatMap({ Int64($0) }), time > 0
        else { return nil }
        return time - min(max(time, askedAt), Clock.wallMilliseconds)
    }
}
