"""Whatever a platform team does, a tenant keeps working, stays private, and stays out once it is removed."""

import unittest

from harness.drawn import Step
from harness.marks import needs_hypothesis, only_aviary
from harness.tenancy import Tenancy
from harness.tenancy_site import DIRECTORY, OLDER_COPY, ONLY_ADMIN

FILL: Step = ("fill", {})
ROLLING_RESTART: Step = ("restart", {"who": "012", "how": "terminate"})


def play(*steps: Step) -> None:
    Tenancy.play("three members", steps)


def add(place: str = DIRECTORY) -> Step:
    return "add", {"name": "app", "place": place, "moves_folder": False}


def remove(place: str = DIRECTORY, deletes_data: bool = False) -> Step:
    return "remove", {"name": "app", "place": place, "deletes_data": deletes_data}


def limit(**chosen: int) -> Step:
    none = {"connections": 0, "watches": 0, "ephemerals": 0, "quota": False}
    return "limit", {"name": "app", "place": DIRECTORY, "moves_folder": False, **none, **chosen}


def hand_over(is_container: bool = False, is_open: bool = False) -> Step:
    return "hand_over", {"name": "jobs", "place": DIRECTORY, "is_container": is_container, "is_open": is_open}


@only_aviary
class Sequences(unittest.TestCase):
    """`Scripts/campaign tenants` draws many more."""

    @needs_hypothesis
    def test_drawn_ones_keep_tenants_served_private_and_out(self) -> None:
        self.assertEqual(2, Tenancy.draw(Tenancy.layouts, seed=1, count=2, length=6, shrinks=False))

    def test_a_removed_certificate_stays_out_when_its_name_returns(self) -> None:
        play(remove(), add())

    def test_an_older_copy_of_the_directory_lets_no_removed_certificate_back_in(self) -> None:
        play(remove(ONLY_ADMIN), ("renew", {"name": "app", "place": OLDER_COPY}), add(OLDER_COPY), limit())

    def test_a_rolling_restart_pushes_no_tenant_over_its_connections(self) -> None:
        play(limit(connections=2), FILL, ROLLING_RESTART)

    def test_a_restart_pushes_no_tenant_over_its_watches(self) -> None:
        play(limit(watches=1), FILL, ("restart", {"who": "0", "how": "terminate"}))

    def test_limits_refuse_with_a_code_that_every_client_knows(self) -> None:
        play(limit(connections=1, watches=1, ephemerals=2, quota=True), ("exceed", {}))

    def test_what_the_superuser_creates_is_private_until_it_is_handed_over(self) -> None:
        play(hand_over())

    def test_an_idle_tenant_keeps_a_top_node_that_is_a_container(self) -> None:
        play(hand_over(is_container=True, is_open=True), ("go_idle", {"name": "jobs"}))
