"""The changes that a team makes to its inventory. One that needs an earlier change first applies that."""

import time
from collections.abc import Callable

from campaigns.playbook.site import Site
from harness import packages


def add_tenant(site: Site) -> None:
    site.tenants[f"team-{next(site.numbers)}"] = {"connections": 10, "watches": 1000}


def raise_limit(site: Site) -> None:
    site.tenants["jobs"]["nodes"] += 1000


def reloadable_key(site: Site) -> None:
    site.settings["minimumLogLevel"] = "info" if site.settings.get("minimumLogLevel") == "notice" else "notice"


def restart_key(site: Site) -> None:
    site.settings["maxClientCnxns"] = 100 + next(site.numbers)


def upgrade(site: Site) -> None:
    """From the earlier release if the site has that, and otherwise to the same program with a higher version."""
    site.package = Site.package if site.package == site.earlier else packages.successor(site.package, site.folder)


def renew(site: Site) -> None:
    # Certificates have whole seconds, and the time must lie between the old ones and the new ones.
    time.sleep(1)
    site.variables["aviary_renew_before"] = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


def grow(site: Site) -> None:
    resize(site, 3)
    for _ in range(2):
        site.members.append(site.unused_name())


def replace_dead(site: Site) -> None:
    dead = site.random.choice(site.members)
    site.machine(dead).power_off()
    site.members.append(site.unused_name())
    site.retire(dead)


def shrink(site: Site) -> None:
    resize(site, 5)
    for name in site.random.sample(site.members, 2):
        site.retire(name)


def remove_tenant(site: Site) -> None:
    def removable() -> list[str]:
        return [name for name, limits in site.tenants.items() if name.startswith("team-") and "state" not in limits]

    if not removable():
        add_tenant(site)
        site.deploy_inventory()
    site.tenants[removable()[0]] = {"state": "absent"}


def resize(site: Site, count: int) -> None:
    if len(site.members) != count:
        (grow if count > len(site.members) else shrink)(site)
        site.deploy_inventory()


CHANGES: tuple[Callable[[Site], None], ...] = (
    add_tenant, raise_limit, reloadable_key, restart_key, upgrade, renew, grow, replace_dead, shrink, remove_tenant)
NEED_RESTARTS = (restart_key, upgrade)
