"""The test suite of ZooKeeper's C client."""

import os

import harness
from harness.marks import not_in_ci

TIME_LIMIT_SECONDS = 1800
# Its first run fetches Debian's source package.
DOWNLOADS = True


@not_in_ci
class Suite(harness.ProgramCase):
    def test_every_test_that_is_recorded_as_passing_passes(self):
        options = [] if os.environ.get("AVIARY_TEST_INSTALL") else ["--no-install"]
        self.assert_passes("Tests/Conformance/c-client/run", "--check", *options)
