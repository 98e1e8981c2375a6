"""What an operator must see of each fault."""

import dataclasses
from collections.abc import Callable

from campaigns.alerts import faults


@dataclasses.dataclass
class Row:
    fault: Callable
    # Patterns for the doctor's `check: problem`, and for the logs.
    finding: str = ""
    # All that fire, beginning with the one whose runbook applies. A healthy row has none.
    alerts: tuple[str, ...] = ()
    runbook: str = ""
    log: str = ""
    # The panels "Members that serve" and "Followers in sync".
    panels: tuple[int, int] = (3, 2)
    settings: tuple[str, ...] = ()
    # The longest `for` of these alerts, with its range.
    firing_minutes: int = 15

    @property
    def name(self):
        return self.fault.__name__.replace("_", "-")


GONE, NO_SPARE, NO_LEADER = "ZooKeeperMemberGone", "ZooKeeperNoSpare", "ZooKeeperNoLeader"
SMALL = (f"memoryLimit={128 << 20}",)

ROWS = [
    Row(faults.pausing_leaders, "elections:", ("ZooKeeperElections",), "operate.md#frequent-elections",
        "warning +starting a leader election"),
    # The doctor has no memory, and one restart is no problem.
    Row(faults.restart_loop, "", ("ZooKeeperRestartLoop",), "operate.md#a-restart-loop"),
    Row(faults.member_down, "unreachable:", (GONE, NO_SPARE), "operate.md#a-member-is-down", panels=(2, 1)),
    Row(faults.majority_down, "no-leader:", (NO_LEADER, GONE), "operate.md#no-leader", "no leader", (0, 0)),
    Row(faults.all_down, "aviary: no server answers", ("ZooKeeperEnsembleDown", GONE), "operate.md#a-member-is-down",
        panels=(0, 0)),
    Row(faults.wrong_myid, "wrong-myid:", (NO_LEADER, NO_SPARE), "operate.md#no-leader", "correct its myid", (2, 1)),
    Row(faults.two_leaders, "split-brain:", ("ZooKeeperTwoLeaders", NO_SPARE), "operate.md#two-leaders", panels=(3, 1)),
    Row(faults.pod_without_vote, "no-redundancy:", ("ZooKeeperVotersDiffer",), "operate.md#pods-and-voters-differ"),
    Row(faults.two_lost_disks, "lost-writes:", ("AviaryPossibleDataLoss",),
        "operate.md#a-report-of-possible-data-loss", "continuing with the best log"),
    Row(faults.slow_disk, "slow-disk:", ("ZooKeeperSlowDisk",), "operate.md#a-slow-disk"),
    Row(faults.overload, "overload:", ("ZooKeeperOverload", "ZooKeeperSlowDisk"), "monitor.md#who-causes-the-load"),
    Row(faults.hung_log_disk, "stalled-writes: .*the disk is hung", ("AviaryLogNotWritable", NO_SPARE),
        "operate.md#a-full-disk", "the disk is stalled", (2, 1)),
    Row(faults.read_only_data_directories, "stalled-writes: .*dataDir: Permission denied",
        ("AviaryDataDirNotWritable",), "operate.md#an-unwritable-data-directory", "cannot create.*Permission denied"),
    Row(faults.read_only_log_directory, "stalled-writes: .*dataLogDir: Permission denied",
        ("AviaryDataDirNotWritable",), "operate.md#an-unwritable-data-directory", "cannot create.*Permission denied"),
    Row(faults.filling_disk, "disk-space:", ("AviaryDiskFilling",), "operate.md#a-full-disk"),
    Row(faults.no_room_for_a_snapshot, "snapshots:", ("AviarySnapshotFailing",), "operate.md#snapshots-fail",
        "snapshot failed.*No space left", settings=("snapCount=1000",)),
    Row(faults.watch_leak, "memory: .*watches", ("AviaryMemoryFilling",), "operate.md#memory-is-short", settings=SMALL),
    Row(faults.full_tree, "tree-full:", ("AviaryTreeFull", "AviaryTreeFilling"),
        "operate.md#a-full-tree", "the tree has used up its share", settings=SMALL),
    Row(faults.full_tenant, "tenant-full:", ("AviaryTenantFilling",), "operate.md#a-tenant-is-full",
        "a tenant has reached a limit", settings=("tenant.app.path=/app", "tenant.app.ephemerals=5")),
    Row(faults.dead_backup, "backup: .*has stopped", ("AviaryBackupLagging",), "operate.md#a-backup-is-late"),
    # Only Prometheus remembers the earlier range.
    Row(faults.unmounted_backup_disk, "", ("AviaryBackupCollapsed",), "operate.md#a-backup-has-lost-its-history"),
    Row(faults.backup_misses_purged_logs, "backup: .*new history", ("AviaryBackupGap",), "backup.md#gaps",
        "begins again with a new snapshot", settings=("snapCount=1000",)),
    Row(faults.all_come_back_empty, "backup: .*lost its data", ("AviaryBackupDiverged", "AviaryBackupGap"),
        "operate.md#the-backup-has-diverged", "diverged-"),
    Row(faults.damaged_backup, "backup: .*corrupt", ("AviaryBackupDamaged",), "backup.md#damaged-files",
        "the backup is damaged"),
    Row(faults.small_backup_disk, "backup: .*lost history", ("AviaryBackupShortened",),
        "backup.md#how-much-is-kept", "less history is kept"),
    Row(faults.leaked_connections, "connection-limit:", ("ZooKeeperConnectionsRefused",),
        "operate.md#clients-are-refused", "Too many connections"),
    Row(faults.large_reply, "large-answers:", ("ZooKeeperLargeAnswers",), "operate.md#large-replies"),
    Row(faults.few_descriptors, "descriptors:", ("ZooKeeperDescriptors",), "operate.md#clients-are-refused"),
    Row(faults.expiring_certificate, "certificates: .*expires in 9", ("AviaryCertificateEnds",),
        "operate.md#an-expiring-server-certificate", firing_minutes=60),
    Row(faults.expired_certificates, "certificates: .*has expired", ("AviaryCertificateEnds", NO_LEADER),
        "operate.md#an-expiring-server-certificate", "expired on", (0, 0), firing_minutes=60),
    Row(faults.expiring_client, "certificates: .*a client", ("AviaryClientCertificateEnds",),
        "operate.md#an-expiring-client-certificate", "client's certificate expires.*CN=app"),
    Row(faults.expired_client, "certificates: .*a client.*has expired", ("AviaryClientCertificateEnds",),
        "operate.md#an-expiring-client-certificate", "CN=app.* expired on"),
    Row(faults.broken_certificate, "certificates: .*refused", ("AviaryCertificateReloadFailed",),
        "operate.md#new-certificates-are-refused", "certificate reload failed"),
    Row(faults.full_audit_disk, "audit:", ("AviaryAuditLinesDropped",), "operate.md#audit-lines-are-dropped",
        "the audit log cannot be written", settings=("audit.enable=true", "audit.file=audit/audit.log")),
    Row(faults.idle),
    Row(faults.busy),
    Row(faults.rolling_restart),
    Row(faults.planned_handovers),
    Row(faults.renewal),
    Row(faults.short_lived_client),
]

WITHOUT_ROW = {
    "ZooKeeperTreesDiffer": "an Aviary member replaces its tree at the first mismatch, long before the alert fires",
    "AviaryBackupMissing": "it reads kube-state-metrics, which needs a cluster",
    "AviaryContinuousBackupMissing": "it is part of a Helm release, and not of alerts.yml",
}
