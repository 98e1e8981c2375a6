"""kazoo's own test suite: every test that passes on Apache ZooKeeper must pass."""

import harness
from harness.marks import not_in_ci, timed

TIME_LIMIT_SECONDS = 1600
RUN = ("Tests/Conformance/kazoo/run", "--check")
WATCHES_AND_CALLS = ("test_client.py", "test_watchers.py", "test_cache.py")


@timed
class Plaintext(harness.ProgramCase):
    def test_the_whole_suite_passes(self):
        self.assert_passes(*RUN)


@timed
class TLS(harness.ProgramCase):
    def test_watches_and_asynchronous_calls_pass(self):
        self.assert_passes(*RUN, "--tls", *WATCHES_AND_CALLS)

    @not_in_ci
    def test_the_rest_of_the_suite_passes(self):
        self.assert_passes(*RUN, "--tls", *(f"--ignore={file}" for file in WATCHES_AND_CALLS))
