import AviaryStorage

extension Retention.Conditions {
    /// The current time, and the space on the disks of two directories. Unknown space counts as none.
    package init(snapshots: String, logs: String) {
        self.init(
            wallMilliseconds: Clock.wallMilliseconds,
            snapshotDisk: Files.space(at: snapshots) ?? (0, 0),
            logDisk: Files.space(at: logs) ?? (0, 0),
            isOneDisk: (try? Files.status(of: snapshots).device)
                == (try? Files.status(of: logs).device))
    }
}
