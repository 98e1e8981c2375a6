import ArgumentParser
import AviaryCommandLine
import AviarySystem

/// The attempts of one of the Helm chart's jobs: when it gives up, and when it may believe that a
/// pod is absent.
///
/// One look proves no absence. An election, a restart, and a network policy that admits the job's
/// new pod late all look like an outage for a few seconds.
struct JobAttempts {
    /// How long a job waits for pods to return, if waiting longer is unlikely to help.
    static let restartLimit = Duration.seconds(30)
    private static let pause = Duration.seconds(1)

    let deadline: ContinuousClock.Instant
    /// When the current attempt began.
    private var began: ContinuousClock.Instant
    private var reliesOnAbsence = false
    /// When the first of the consecutive attempts that have relied on an absence ended.
    private var absentSince: ContinuousClock.Instant?

    init(for limit: Duration, at now: ContinuousClock.Instant) {
        deadline = now + limit
        began = now
    }

    /// Repeats `attempt` until it succeeds. Pods start and restart while a job runs, so any failure
    /// other than a `ContainerError` or an exit code may be transient.
    static func run(
        for limit: Duration, _ attempt: (inout JobAttempts) async throws -> Void
    ) async throws {
        var attempts = JobAttempts(for: limit, at: .now)
        var reported = ""
        while true {
            do {
                return try await attempt(&attempts)
            } catch  where !(error is ContainerError || error is ExitCode) {
                let reason = (error as? EnsembleRefusal)?.reason ?? "\(error)"
                guard attempts.retry(at: .now) else { throw ToolExit.found("giving up: \(reason)") }

                if reason != reported { writeToStandardError("aviary: trying again: \(reason)\n") }
                reported = reason
                try await Task.sleep(until: attempts.began, clock: .continuous)
            }
        }
    }

    /// Fails the current attempt, unless all attempts for `PodSurvey.settlingTime` have come this
    /// far with an absence.
    ///
    /// - Parameter absence: names the missing pods or reports; nil if none is missing.
    mutating func rely(on absence: String?) throws(EnsembleRefusal) {
        guard let absence else { return }
        reliesOnAbsence = true
        if hasAbsenceLasted { return }
        throw EnsembleRefusal(reason: "waiting to see whether this lasts: \(absence)")
    }

    /// Ends an attempt that has failed, and schedules the next one.
    ///
    /// - Returns: false if the job gives up. The deadline does not cut the wait for an absence
    ///   short, so that even a job with little time can repair an ensemble that is down.
    mutating func retry(at now: ContinuousClock.Instant) -> Bool {
        let isSettling = reliesOnAbsence && !hasAbsenceLasted
        absentSince = reliesOnAbsence ? absentSince ?? now : nil

        reliesOnAbsence = false
        began = now + Self.pause
        return isSettling || now <= deadline
    }

    /// An attempt that waits for a silent pod is slow, and may have seen the others at its very
    /// start. So only the time between the first attempt and the current one counts.
    private var hasAbsenceLasted: Bool {
        absentSince.map { began - $0 >= PodSurvey.settlingTime } ?? false
    }
}
