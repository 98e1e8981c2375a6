"""Commands that a newcomer guesses, or pastes from the help."""

import os
import subprocess
import unittest

import harness
from harness import ensembles


def aviary(*words):
    environment = {**os.environ, "COLUMNS": "80"}
    command = [harness.BIN / "aviary", *words]
    return subprocess.run(command, env=environment, capture_output=True, text=True, timeout=60, check=False)


class FirstCommands(unittest.TestCase):
    def test_start_suggests_server(self):
        self.assertIn("Did you mean 'aviary server'?", aviary("start").stderr)

    def test_help_wraps_prose_but_not_examples(self):
        for words in ((), ("--help",), ("init", "-h"), ("help", "init")):
            overview = aviary(*words).stdout.partition("USAGE:")[0]
            self.assertRegex(overview, r"\n  aviary init orders --servers zk1.example.* --clients app(,jobs)?\n")
            self.assertNotRegex(overview, r"(?m)^(?!  aviary ).{81}")

    def test_ensemble_status_takes_a_server_as_status_does(self):
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3)
        self.addCleanup(ensemble.stop)
        ensemble.start()
        self.assertIn("3 voters", aviary("ensemble", "status", ensemble[1].hosts).stdout)

    def test_a_mistyped_ensemble_command_is_not_taken_for_a_server(self):
        done = aviary("ensemble", "remvoe")
        self.assertEqual(2, done.returncode)
        self.assertIn("Did you mean 'aviary ensemble remove'?", done.stderr)

    def test_set_aside_and_restore_end_with_their_success_unless_it_is_a_dry_run(self):
        server = harness.Server()
        self.addCleanup(server.stop)
        server.start().client().create("/a")
        server.kill()
        backup = server.directory / "backup"
        self.assertEqual(0, aviary("backup", server.configuration, backup).returncode)
        for words, success in (
            (("data", "set-aside"), f"set aside the data in {server.data}; nothing was deleted"),
            (("restore", backup), f"restored {backup} into {server.data}"),
        ):
            self.assertNotIn(success, aviary(*words, server.configuration, "--dry-run").stdout)
            self.assertEqual(success, aviary(*words, server.configuration).stdout.splitlines()[-1])

    def test_an_empty_target_is_refused(self):
        server = harness.Server()
        self.addCleanup(server.stop)
        server.start().client().create("/a")
        server.kill()
        run = aviary("restore", server.configuration, "", "--dry-run")
        self.assertEqual((2, True), (run.returncode, "an empty path" in run.stderr))

    def test_an_empty_destination_is_refused_before_anything_is_read(self):
        for words in (("backup", "data"), ("backup", "--follow"), ("migrate", "export")):
            run = aviary(*words, "")
            self.assertEqual((2, True), (run.returncode, "an empty path" in run.stderr), words)
