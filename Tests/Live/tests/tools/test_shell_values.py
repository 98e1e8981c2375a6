"""Files into and out of nodes, missing parents, and the shell's responses to typing mistakes."""

import base64
import random
import subprocess

import harness
from harness import rawclient
from harness.typist import SHELL, Typist

# Text handling would change its first and last bytes.
BINARY = b"\xef\xbb\xbf" + random.Random(1).randbytes(900_000) + b"\0\r\n"


class ShellCase(harness.ServerCase):
    def shell(self, *words, given=b"", status=0):
        command = [*SHELL, "--server", self.server.hosts, *words]
        done = subprocess.run(command, input=given, capture_output=True, timeout=60, check=False)
        self.assertEqual(status, done.returncode, done.stderr)
        return done

    def raw(self, path):
        return self.shell("get", "--raw", path).stdout


class Values(ShellCase):
    def test_900_kb_of_binary_data_go_in_and_out_unchanged(self):
        file = self.server.directory / "a value"
        file.write_bytes(BINARY)
        self.shell("create", "--file", file, self.path)
        client = self.server.client()
        self.addCleanup(client.abandon)
        self.assertEqual(BINARY, client.call(rawclient.GET_DATA, rawclient.watch_record(self.path)).body.buffer())
        self.assertEqual(BINARY, self.raw(self.path))
        self.shell("set", self.path, "--file", "-", given=BINARY[::-1])
        self.assertEqual(BINARY[::-1], self.raw(self.path))
        self.shell("set", "-b", "--file=-", self.path, given=base64.encodebytes(BINARY[:500]))
        self.assertEqual(BINARY[:500], self.raw(self.path))

    def test_oversized_input_is_refused_and_changes_nothing(self):
        line = f"create {self.path} ".encode() + b" " * 5_000_000
        self.assertIn(b"line is longer", self.shell(given=line, status=2).stderr)
        self.assertIn(b"at most", self.shell("create", "--parents", self.path + "/a" * 50_000, status=1).stderr)
        self.shell("get", self.path, status=1)

    def test_raw_prints_nothing_for_a_node_without_data_or_a_missing_one(self):
        self.assertEqual(b"", self.shell("get", "--raw", self.path, status=1).stdout)
        self.shell("create", self.path)
        self.assertEqual(b"", self.raw(self.path))

    def test_a_refused_command_says_why_and_changes_nothing(self):
        self.shell("create", self.path, "kept")
        for words, given, reason in (
            (("set", self.path, "--file", self.server.directory / "none"), b"", b"No such file"),
            (("set", self.path, "--file", self.server.directory), b"", b"Is a directory"),
            (("set", self.path, "--file", "/dev/zero"), b"", b"File too large"),
            (("set", self.path, "--file", "-"), BINARY * 2, b"jute.maxbuffer"),
            (("set", self.path, "text", "--file", "-"), b"", b"not both"),
            (("set", "--file", "-"), b"", b"path data"),
            (("get", "--raw", "-s", self.path), b"", b"cannot be combined"),
            ((), f"set {self.path} --file -\n".encode(), b"reading commands from it"),
            ((), f"set {self.path} --file /dev/stdin\n".encode(), b"reading commands from it"),
        ):
            with self.subTest(reason.decode()):
                self.assertIn(reason, self.shell(*words, given=given, status=1).stderr)
        self.assertEqual(b"kept", self.raw(self.path))

    def test_parents_are_persistent_and_get_the_acl_of_the_node(self):
        self.shell("create", f"{self.path}/a/b", status=1)
        self.shell("create", "--parents", f"{self.path}/a/b", "x", "world:anyone:r", status=1)
        self.shell("stat", self.path, status=1)
        done = self.shell("create", "--parents", "-es", "--file", "-", f"{self.path}/a/", "world:anyone:cdr")
        self.assertEqual(f"Created {self.path}/a/0000000000\n".encode(), done.stderr)
        self.assertEqual(b"'world,'anyone\n: cdr\n", self.shell("-q", "getAcl", f"{self.path}/a").stdout)

    def test_parents_are_created_below_an_unreadable_node(self):
        self.shell("create", self.path, "", "world:anyone:c")
        self.shell("create", "--parents", f"{self.path}/a/b", "x")
        self.assertEqual(b"x", self.raw(f"{self.path}/a/b"))


class Mistakes(ShellCase):
    def test_a_terminal_gets_one_line_for_each_mistake(self):
        self.shell("create", self.path, "\x1b]0;title\x07")
        typist = Typist(self, self.server.hosts)
        typist.expect(r"\(CONNECTED\) 0\] ")
        for line, answer in (
            (f"get --raw {self.path}", r"[^\x1b\n]*title.*"),
            ("gte /", r"Unknown command 'gte'. Did you mean 'get'\?"),
            ("zk1:2181", r"Unknown command 'zk1:2181'. To connect, use 'connect zk1:2181'."),
            (f'set {self.path} {{"k": 1}}', r"Warning: set ignores 1 extra argument. Put quotes .*"),
            ("addauth digest bob:my long secret", r"Warning: addauth ignores 2 extra arguments. Put quotes .*"),
            ("create /short x world:anyone:r", r"Created .*"),
        ):
            self.assertRegex(typist.run(line, r"(?s)\n(.*?)\n\[zk: ")[1], rf"\A{answer}\Z")

    def test_a_script_gets_the_results_of_zkcli(self):
        self.shell("create", self.path)
        self.assertEqual(b"", self.shell("set", self.path, "-", "ignored", given=b"text").stderr)
        self.assertEqual(b"-\n", self.shell("-q", "get", self.path).stdout)
        self.assertIn(b"Command not found: Command not found gte", self.shell("gte", status=127).stderr)
