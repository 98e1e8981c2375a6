"""The markers of the live tests: each file's group, the tests with real timeouts, and the set that CI runs."""

import fnmatch
import pathlib

TESTS = pathlib.Path(__file__).resolve().parent / "tests"
GROUPS = sorted(package.parent.name for package in TESTS.glob("*/__init__.py"))

# The lists below name files without their folder and without `test_`.

# These depend on default or short timeouts, and so does every class with `has_real_timeouts`.
TIMED = """bursts doctor_healthy.HealthyAviary example_systems examples expiry fault_matrix holders init jobs
    kazoo.Recipes* kazoo.Sessions kazoo_suite large_and_slow large_site locks.Commands locks.Failures long_steps
    manual.Pages midonet mixed_bulk_load releases.Recordings* service_faults short_campaigns tenants top.Large"""

# These load their servers fully, and expect no election. A leader that shares its processor with the servers of five
# other tests can be starved for longer than `leaderTimeout`.
ALONE = "large_site"

# CI runs everything else. These are expensive variations, most of them with several JVMs.
NOT_IN_CI = """administrators.Rebinding administrators.Sites.test_image administrators.Sites.test_init
    administrators.Sites.test_kerberos administrators.Sites.test_password bench.AgainstApache bench.Workloads
    c_client_suite certificate_files.Members chains.Chains.test_apache_* crash_reports.Release
    differential.BesideApache.test_random_* doctor.FaultsOf*Apache doctor_healthy.HealthyApache ensemble_mixed.Mixed
    ensemble_mixed.Replacement example_systems.Secured health histories interop.DataDirectory kazoo.Recipes
    kazoo_suite.TLS.test_the_rest_* large_site lifecycle.Lifecycle locks.Contention long_steps
    member_security.Authenticated member_security.Encrypted midonet.ClusterServices operations.Membership
    midonet_packets.Container midonet_packets.Download midonet_packets.Monitor kubernetes_backups
    migrate.Ensembles recipes.Recipes recovery_tools.FromInit restore.MixedMembers roundtrip.RoundTrip zkcli
    top.Large top.Secured changes.Faults.test_a_reader_continues_* continuous_backup.Faults.test_fifty_*
    continuous_backup.Faults.test_the_loss_* herds differential.BesideApache.test_a_leader_kill_*
    midonet_routes.Outage midonet_routes.Uplinks midonet_routes.VPN opennetvm_frames.Counts opennetvm_frames.Download
    opennetvm_frames.Links member_states.HealthySites member_states.UnwritableVoters.test_an_unwritable_*
    member_states.AskingOneMember.test_many_* member_states.AskingOneMember.test_the_doctor_*
    member_states.AskingOneMember.test_without_* member_states.Strangers.test_a_stranger_*
    member_states.Strangers.test_without_* member_states.Strangers.test_a_member_*
    opennetvm_frames.Overload drain.Priority releases.RecordingsOf0[456]0 administrators.Rules.test_a_login_error_*
    releases.RecordingsOf1* releases.ReleasedEnsemble.test_every_member_of_1_0_0_*
    memory_shortage.Shortage.test_a_standby_* memory_shortage.Shortage.test_uploaders_pay_*
    memory_shortage.Shortage.test_connections_that_* disk.FullDisk.test_room_is_made_*
    disk.FullDisk.test_nothing_goes_early_* disk.FullDisk.test_a_failed_snapshot_* site release_comparison.Sites
    client_addresses.MoveToTLS client_addresses.WithoutTLS
    midonet_bridge midonet_vtep isolation.Control isolation.Ensembles isolation.Inheritance isolation_tools
    session_secrets.Configuration session_secrets.DifferingKeys session_secrets.Newcomers
    session_secrets.RollingRestarts crowds.Large* tenant_commands.Large tenant_commands.Variations
    lost_sessions.Edits.test_[otv]* lost_directory open_to_isolated migrate.SeparateStores restored_watches.Java"""

MARKERS = {
    **dict.fromkeys(GROUPS, "a group of live tests"),
    "live": "is in Tests/Live",
    "timed": "has real timeouts, and must not run beside JVMs, browsers or compilers",
    "alone": "is timed, and must not run beside any other test",
    "ci": "runs on every change",
}


def matches(name, patterns):
    """Whether a pattern names the file, the class or the test of `file.Class.test`."""
    return any(fnmatch.fnmatchcase(f"{name}.", f"{pattern}.*") for pattern in patterns.split())


def markers(file, case, test):
    group = file.parent.name
    if group not in GROUPS or file.resolve().parents[1] != TESTS:
        raise LookupError(f"move {file} into a group's folder in {TESTS}: {', '.join(GROUPS)}")

    name = f"{file.stem.removeprefix('test_')}.{case.__name__ if case else ''}.{test}"
    found = [group]
    if getattr(case, "has_real_timeouts", False) or matches(name, TIMED):
        found.append("timed")
    if matches(name, ALONE):
        found.append("alone")
    if not matches(name, NOT_IN_CI):
        found.append("ci")
    return ["live", *found]
