"""A Curator with default settings, whose ephemeral node shows whether it has kept its session."""

import pathlib
import unittest
from collections.abc import Sequence

import peers
from harness import witnesses
from harness.marks import CURATOR_JARS
from harness.shell import Shell
from harness.tls import JAVA

# Longer than a call blocks without a connection.
ANSWER_SECONDS = 90
# Curator ends a session that has had no connection for its timeout, so more would not help.
ATTEMPTS = 4


class CuratorSession:
    def __init__(self, case: unittest.TestCase, servers: str, credentials: pathlib.Path | None = None,
                 flags: Sequence[str] = ()) -> None:
        """With `credentials`, a folder that has a `client.properties`, it uses TLS. The flags are for Java."""
        if credentials:
            java, *arguments = witnesses.curator("CuratorWriter", credentials)
        else:
            java, *arguments = *JAVA, *peers.java_class("CuratorWriter", CURATOR_JARS)
        self.case = case
        self.shell = Shell(case, [java, *flags, *arguments, servers], credentials)
        case.assertEqual("Created /alive", self.create())

    def create(self) -> str:
        for _ in range(ATTEMPTS):
            self.shell.type("create -e /alive")
            answer = str(self.shell.expect(r"(Created .*|KeeperErrorCode = \w+)\n", ANSWER_SECONDS)[1])
            if "CONNECTIONLOSS" not in answer:
                break
        return answer

    def assert_is_kept(self) -> None:
        self.case.assertEqual("KeeperErrorCode = NODEEXISTS", self.create())
