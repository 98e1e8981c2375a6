"""A campaign that is interrupted does not report success."""
import os
import signal
import subprocess
import sys
import tempfile
import unittest

import harness
from harness.marks import needs_kazoo

# Started in place of each server. The first one interrupts the campaign. The lock keeps the others from ending before
# that, because the campaign would then kill the first.
INTERRUPTER = """sh -c 'exec 9< "$TMPDIR" && flock 9 && mkdir "$TMPDIR/sent" && kill -INT $PPID' {cfg}"""

# Runs Scripts/campaign with a campaign that is interrupted in a finalizer, where Python drops exceptions.
INTERRUPTED_IN_FINALIZER = """
import runpy, signal, sys, types

class Garbage:
    def __del__(self):
        signal.raise_signal(signal.SIGINT)

sys.modules["campaigns.seeds"] = types.SimpleNamespace(main=lambda: bool(Garbage()))
del sys.argv[0]
runpy.run_path(sys.argv[0], run_name="__main__")
"""


def restore_sigint():
    """A shell's background jobs ignore SIGINT, and their children inherit that."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)


@needs_kazoo
class Interrupts(unittest.TestCase):

    def assert_exits_with_130(self, name, *arguments):
        with tempfile.TemporaryDirectory() as folder:
            campaign = subprocess.run(
                [harness.ROOT / "Scripts/campaign", name, "--server", INTERRUPTER, *arguments], check=False, text=True,
                capture_output=True, env={**os.environ, "TMPDIR": folder}, preexec_fn=restore_sigint)
        self.assertIn("interrupted", campaign.stdout, campaign.stderr)
        self.assertEqual(campaign.returncode, 130, campaign.stderr)

    def test_an_interrupted_histories_campaign_exits_with_130(self):
        self.assert_exits_with_130("histories", "--nodes", "100")

    def test_an_interrupted_mixed_campaign_exits_with_130(self):
        self.assert_exits_with_130("mixed", "--only", "aviary,aviary,aviary")

    def test_an_interrupt_in_a_finalizer_counts_too(self):
        campaign = subprocess.run(
            [sys.executable, "-c", INTERRUPTED_IN_FINALIZER, harness.ROOT / "Scripts/campaign", "seeds"], check=False,
            text=True, capture_output=True, preexec_fn=restore_sigint)
        self.assertEqual((campaign.returncode, campaign.stdout.strip()), (130, "interrupted"), campaign.stderr)
