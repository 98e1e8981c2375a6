import AviaryCore
import AviaryDoctor
import AviaryServer
import AviarySystem
import AviaryWire
import Synchronization

/// What the doctor's checks find in this server's own answers. The other members are not asked.
final class Checkup: Sendable {
    private struct Look: Sendable {
        let look: MemberSample
        /// In monotonic milliseconds.
        let time: Int64
        var diagnosis: Diagnosis?
    }

    /// However many browsers ask.
    private static let interval: Int64 = 5000
    /// An earlier look says nothing of now.
    private static let longestInterval: Int64 = 60_000

    private let monitor: Monitor
    private let last = Mutex<Look?>(nil)

    init(_ monitor: Monitor) {
        self.monitor = monitor
    }

    var json: JSON {
        let diagnosis = current
        return .object([
            (
                "findings",
                .array(
                    diagnosis.findings.map {
                        .object([
                            ("urgency", .string($0.urgency.rawValue)), ("check", .string($0.check)),
                            ("problem", .string($0.problem.asSentence)),
                            ("advice", .string($0.advice)),
                        ])
                    })
            ), ("silent", .number(diagnosis.silentCount)),
            ("notMade", .number(diagnosis.skipped.reduce(0) { $0 + $1.checks.count })),
        ])
    }

    private var current: Diagnosis {
        let now = Clock.now.monotonicMilliseconds
        let before = last.withLock { $0 }
        if let before, let diagnosis = before.diagnosis, now - before.time < Self.interval {
            return diagnosis
        }
        var look = Look(look: ownLook, time: now)
        let isRecent = before.map { now - $0.time < Self.longestInterval } ?? false
        let diagnosis = Diagnosis(facts(look, since: isRecent ? before : nil), DoctorCheck.all)
        look.diagnosis = diagnosis
        last.withLock { [look] in $0 = look }
        return diagnosis
    }

    private var ownLook: MemberSample {
        var look = MemberSample()
        for word in MemberSample.words {
            look.take(monitor.answer(to: word) ?? "", to: word)
        }
        return look
    }

    private func facts(_ now: Look, since before: Look?) -> EnsembleFacts {
        let member = MemberFacts(
            "this server", reach: .answers, before: (before ?? now).look, now: now.look)
        let seconds = Double(now.time - (before ?? now).time) / 1000
        var facts = EnsembleFacts(members: [member], seconds: seconds)
        facts.wrongNames = nil
        (facts.configuration, facts.rootACL) = monitor.read { core in
            (core.ensemble, core.tree.find(.root).map { core.tree.acl(of: $0) })
        }
        return facts
    }
}

extension String {
    /// A finding may begin with the server's name.
    fileprivate var asSentence: String { prefix(1).uppercased() + dropFirst() }
}
