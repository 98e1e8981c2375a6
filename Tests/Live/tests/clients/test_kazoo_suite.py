"""kazoo's own test suite: every test that passes on Apache ZooKeeper must pass."""

import harness

TIME_LIMIT_SECONDS = 1600
RUN = ("Tests/Conformance/kazoo/run", "--check")
WATCHES_AND_CALLS = ("test_client.py", "test_watchers.py", "test_cache.py")


class Plaintext(harness.ProgramCase):
    def test_the_whole_suite_passes(self):
        self.assert_passes(*RUN)


class TLS(harness.ProgramCase):
    def test_watches_and_asynchronous_calls_pass(self):
        self.assert_passes(*RUN, "--tls", *WATCHES_AND_CALLS)

    def test_the_rest_of_the_suite_passes(self):
        self.assert_passes(*RUN, "--tls", *(f"--ignore={file}" for file in WATCHES_AND_CALLS))
