"""The manual's examples, and the promises of earlier releases."""

import harness

TIME_LIMIT_SECONDS = 1200


class Pages(harness.ProgramCase):
    def test_the_commands_work_and_the_links_exist(self):
        self.assert_passes("Scripts/test-docs")


class Interfaces(harness.ProgramCase):
    def test_the_swift_examples_compile(self):
        self.assert_passes("Scripts/check-docc")

    def test_the_interfaces_of_earlier_releases_are_kept(self):
        self.assert_passes("Scripts/check-api")
