"""`aviary lock` guards a whole job, and otherwise runs it as it would run alone."""
import contextlib
import os
import pathlib
import pty
import signal
import subprocess
import termios

from harness import deployment, locks, rawclient, wait_until
from harness.marks import FULL, needs_aviary, timed

# It notes a signal, and ends only when the test lets it.
WORKER = """
trap 'touch signalled' HUP INT QUIT TERM USR1 USR2 ALRM
echo $$ > pid
until [ -e finish ] || [ ! -e pid ]; do sleep 0.05; done
"""
SCRIPT = "sh worker; true"


def state(pid):
    with contextlib.suppress(OSError):
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]


@timed
@needs_aviary
class Jobs(locks.LockCase):
    def lock(self, *options):
        return [str(locks.AVIARY), "lock", "-server", self.hosts, *options, self.path, "--"]

    def start(self, script=SCRIPT, *options, prefix=(), **popen):
        """The wrapper and the worker's pid, once that runs."""
        for name in ("pid", "finish", "signalled"):
            (self.folder / name).unlink(missing_ok=True)
        (self.folder / "worker").write_text(WORKER)
        command = ["env", "--default-signal", *prefix, *self.lock(*options), "sh", "-c", f"ulimit -c 0; {script}"]
        popen = {"process_group": 0, "stdin": subprocess.DEVNULL, "stderr": subprocess.DEVNULL, **popen}
        wrapper = subprocess.Popen(command, cwd=self.folder, **popen)
        self.addCleanup(self.end, wrapper)
        return wrapper, wait_until(lambda: self.tokens("pid"), 60, "that the worker runs")[0]

    def try_lock(self):
        return self.run_aviary("--timeout", "0", self.path, "--", "true")[0]

    def assert_held_until_it_ends(self, wrapper, worker, status, is_signalled=True):
        if is_signalled:
            wait_until((self.folder / "signalled").exists, 60, "that the signal reaches the worker")
        self.assertEqual(self.try_lock(), 124)
        self.assertEqual((self.folder / "signalled").exists(), is_signalled)
        (self.folder / "finish").touch()
        self.assertEqual((wrapper.wait(60), state(worker), self.try_lock()), (status, None, 0))

    def test_signals_reach_the_whole_job_and_the_lock_waits_for_it(self):
        for name in ("TERM", "HUP", "INT", "QUIT", "USR1", "USR2", "ALRM"):
            number = signal.Signals[f"SIG{name}"]
            wrapper, worker = self.start()
            wrapper.send_signal(number)
            self.assert_held_until_it_ends(wrapper, worker, 128 + number)

    def test_after_sigterm_to_the_process_group_the_lock_is_held_until_the_job_ends(self):
        wrapper, worker = self.start()
        os.killpg(wrapper.pid, signal.SIGTERM)
        self.assert_held_until_it_ends(wrapper, worker, 128 + signal.SIGTERM)

    def test_a_signal_to_the_process_group_does_not_interrupt_the_cleanup(self):
        cleanup = "trap : TERM; (touch signalled; exec sleep 2) && exit 7; exit 1"
        wrapper, _ = self.start(f"trap '{cleanup}' TERM; (echo $$ > pid; exec sleep 600) & wait")
        # The job sees the signal first.
        wrapper.send_signal(signal.SIGSTOP)
        wait_until(lambda: state(wrapper.pid) == "T", 60, "that the wrapper is stopped")
        os.killpg(wrapper.pid, signal.SIGTERM)
        wait_until((self.folder / "signalled").exists, 60, "that the cleanup begins")
        wrapper.send_signal(signal.SIGCONT)
        self.assertEqual(wrapper.wait(60), 7)

    def start_on_terminal(self, script):
        self.keyboard, self.terminal = pty.openpty()
        self.addCleanup(os.close, self.keyboard)
        self.addCleanup(os.close, self.terminal)
        os.write(self.keyboard, b"7\n")
        return self.start(script, prefix=("setsid", "--ctty"), stdin=self.terminal, process_group=None)

    def test_after_ctrl_c_the_lock_is_held_until_the_job_ends(self):
        handled = "read status < /dev/tty; trap : INT; sh worker; exit $status"
        for script, status in ((handled, 7), (SCRIPT, -signal.SIGINT)):
            wrapper, worker = self.start_on_terminal(script)
            os.write(self.keyboard, b"\x03")
            self.assert_held_until_it_ends(wrapper, worker, status)

    def test_a_broken_lock_kills_the_job_and_restores_the_terminal(self):
        wrapper, worker = self.start_on_terminal("stty -echo; echo $AVIARY_NODE > node; sh worker")
        self.server.client().call(rawclient.DELETE, rawclient.version_record(self.lines("node")[0]))
        self.assertEqual((wrapper.wait(60), state(worker)), (125, None))
        self.assertTrue(termios.tcgetattr(self.keyboard)[3] & termios.ECHO)

    def test_a_release_that_fails_does_not_hide_the_status(self):
        read_and_create = [(5, "world", "anyone")]
        self.assertEqual(self.server.client().create(f"{self.path}-kept", acl=read_and_create).error, rawclient.OK)
        self.assertEqual(self.run_aviary(f"{self.path}-kept", "--", "sh", "-c", "exit 7")[0], 7)

    def test_background_work_and_daemons_keep_the_lock(self):
        for script, status in (("sh worker & exit 3", 3), ("setsid -f sh worker", 0), ("sh worker & kill -9 $$", 137)):
            self.assert_held_until_it_ends(*self.start(script), status, is_signalled=False)

    def test_the_process_that_outlives_the_command_is_named(self):
        wrapper, worker = self.start("setsid -f sh worker", stderr=subprocess.PIPE)
        self.assertIn(f"waiting for process {worker} (sh)", wrapper.stderr.readline().decode())
        self.assert_held_until_it_ends(wrapper, worker, 0, is_signalled=False)

    def test_daemons_can_be_allowed(self):
        wrapper, worker = self.start("setsid -f sh worker", "--allow-daemons")
        self.assertEqual((wrapper.wait(60), self.try_lock()), (0, 0))
        self.assertIn(state(worker), ("R", "S", "D"))

    def test_an_ignored_signal_stays_ignored(self):
        wrapper, worker = self.start(prefix=("nohup",), stdout=subprocess.DEVNULL)
        os.killpg(wrapper.pid, signal.SIGHUP)
        self.assert_held_until_it_ends(wrapper, worker, 0, is_signalled=False)

    def test_a_suspended_job_does_not_resume_after_it_lost_the_lock(self):
        wrapper, worker = self.start("setsid sh worker", "--session-timeout", "4")
        wrapper.send_signal(signal.SIGTSTP)
        self.assertEqual(self.run_aviary(self.path, "--", "true")[0], 0)
        # A shell whose child was stopped before its exec sleeps uninterruptibly.
        self.assertIn(state(worker), ("T", "D"))
        wrapper.send_signal(signal.SIGCONT)
        self.assertEqual((wrapper.wait(60), state(worker)), (125, None))
        self.assertFalse((self.folder / "signalled").exists())

    def test_the_command_inherits_environment_signals_and_descriptors_unchanged(self):
        scripts = [
            r'''X=$'caf\351' "$@" sh -c 'echo "$X$0"' $'\377' ''',
            'env --ignore-signal=CHLD,PIPE --block-signal=USR1 "$@" grep -E "SigIgn|SigBlk" /proc/self/status',
            'env --ignore-signal=CHLD "$@" sh -c "exit 7"',
            '"$@" ls /proc/self/fd 9< /dev/null',
            '"$@" ls /proc/self/fd <&- 2>&-',
            '"$@" yes | head -1; echo ${PIPESTATUS[0]}',
            'nice -n 3 "$@" nice',
            'nice -n -3 "$@" nice',
            'exec "$@" echo logged > >(cat)',
        ]
        for script in scripts:
            alone, locked = (
                subprocess.run(["bash", "-c", script, "-", *prefix], capture_output=True, timeout=60, check=False)
                for prefix in ([], self.lock()))
            self.assertEqual((locked.returncode, locked.stdout), (alone.returncode, alone.stdout), script)

    def test_orphans_are_reaped(self):
        self.start("for i in 1 2 3; do (true & echo $! >> orphans); done; sh worker")
        wait_until(lambda: not any(map(state, self.tokens("orphans"))), 60, "that no zombie is left")

    def test_a_protected_path_is_locked_only_with_credentials(self):
        client = self.server.client()
        client.authenticate("digest", "app:secret")
        self.assertEqual(client.create(f"{self.path}-closed", acl=[(31, "auth", "")]).error, rawclient.OK)
        words = (f"{self.path}-closed/lock", "--", "true")
        code, _, errors = self.run_aviary(*words)
        self.assertEqual(code, 125)
        self.assertIn("--auth", errors)
        self.assertEqual(self.run_aviary("--auth", "digest:app:secret", *words)[0], 0)
        self.assertEqual(self.run_aviary(*words, command="elect", env={"AVIARY_AUTH": "digest:app:secret"})[0], 0)
        self.assertEqual(self.run_aviary(*words)[0], 125)


@timed
class SilentFollower(deployment.DeploymentCase):
    def test_jobs_survive_when_their_follower_stops_responding(self):
        self.deploy()
        servers = ",".join(host.hosts for host in self.hosts)
        jobs = []
        for _ in range(25 if FULL else 1):
            follower = self.serving()[1]
            while "sid=" not in follower.words("cons"):
                command = [locks.AVIARY, "lock", "-server", servers, "--read", "/l", "--", "sh", "-c", "echo; cat"]
                jobs.append(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
                self.addCleanup(jobs[-1].kill)
                self.assertEqual(jobs[-1].stdout.readline(), b"\n")
            inside = ["nsenter", "--net", "--target", str(follower.keeper.pid)]
            deployment.ip("rule add blackhole", prefix=inside)
            # Beyond half the session timeout, when an unconfirmed lock is given up.
            with contextlib.suppress(subprocess.TimeoutExpired):
                jobs[-1].wait(6)
            deployment.ip("rule del blackhole", prefix=inside)
            while jobs:
                job = jobs.pop()
                self.assertEqual((job.communicate(b"alive", timeout=60)[0], job.returncode), (b"alive", 0))
