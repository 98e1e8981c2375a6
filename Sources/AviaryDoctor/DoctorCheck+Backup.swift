import AviaryText
import Zab

extension DoctorCheck {
    /// The same limits as in the alerts.
    private static let maximumBackupLagSeconds = 60.0
    private static let recentGapSeconds = 86_400.0

    /// Judges the continuous backup by its report to the member that it followed last.
    static let backup = DoctorCheck("backup") { facts in
        guard facts.hasAnswer(to: "mntr") else { return .lacking("mntr") }
        let reports = facts.members.compactMap { member in
            member.now.value("backup_lag_seconds").map { (lag: $0, sample: member.now) }
        }
        guard let (lag, sample) = reports.min(by: { $0.lag < $1.lag }) else {
            return withoutBackup(facts)
        }
        func value(_ name: String) -> Double { sample.value("backup_\(name)") ?? 0 }
        func text(_ seconds: Double) -> String {
            Timestamp(milliseconds: Int64(exactly: seconds * 1000) ?? 0).text
        }
        let (start, gap) = (value("start_timestamp_seconds"), value("gap_timestamp_seconds"))
        let range =
            "The continuous backup is restorable from \(start > 0 ? text(start) : "an unknown time") to \(lag.whole) s ago."
        let verify = "aviary data verify, on the backup's directory, lists all its ranges."
        var found: [(Finding.Severity, problem: String, advice: String)] = []
        if lag <= maximumBackupLagSeconds {
            found.append((.info, range, verify))
        } else if facts.members.count(where: { $0.now.values != nil }) < facts.configuration?
            .members.count ?? 1
        {
            return .missing(
                "make sure that every member answers mntr, since the backup may follow another one")
        } else {
            found.append(
                (
                    .soon, "\(range) It lags, or has stopped.",
                    "See the log of aviary backup --follow, and check its disk, its login and its member's link to the leader."
                ))
        }
        if value("damaged_files") > 0 {
            found.append(
                (
                    .soon, "The continuous backup has corrupt or missing files.",
                    "Check its disk. \(verify)"
                ))
        }
        if value("shortened") > 0 {
            found.append(
                (
                    .soon, "The continuous backup has lost history that --keep asks for.",
                    "Enlarge its disk, or lower --keep."
                ))
        }
        let isRecent = { (time: Double) in
            time > 0 && value("end_timestamp_seconds") + lag - time < recentGapSeconds
        }
        if case let divergence = value("divergence_timestamp_seconds"), isRecent(divergence) {
            found.append(diverged(at: text(divergence)))
        } else if isRecent(gap) {
            found.append(
                (
                    .note, "The continuous backup had to begin a new history at \(text(gap)).",
                    "Its log has the reason. \(verify)"
                ))
        }
        return .all(found)
    }

    private static func diverged(at time: String) -> (
        Finding.Severity, problem: String, advice: String
    ) {
        (
            .serious,
            "At \(time) the ensemble lacked writes that the continuous backup has: it has lost its data, or was restored.",
            "Unless that was intended, stop the clients. See \"The backup has diverged\" in operate.md."
        )
    }

    /// Members forget a backup when they restart, so this cannot tell a dead backup from none.
    private static func withoutBackup(_ facts: EnsembleFacts) -> Result {
        guard facts.serving.contains(where: { $0.now.version?.isAviary == true }) else {
            return .nothing
        }
        return .all([
            (
                .remark, "No continuous backup has reported to these servers since they started.",
                "If there should be one, see the log of aviary backup --follow."
            )
        ])
    }
}
