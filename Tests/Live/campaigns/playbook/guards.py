"""Sites in trouble, where the playbook must stop or must mend. Each case leaves a healthy site."""

import shutil
import time

from campaigns.playbook import changes
from campaigns.playbook.site import Site
from harness.installed import DATA


def member_down(site: Site) -> None:
    """A run that needs restarts stops before the first, and the next finishes once the machine is back."""
    changes.resize(site, 3)
    down = site.machine(site.random.choice(site.members))
    down.power_off()
    changes.restart_key(site)

    began = time.time()
    site.assert_stops("Wait until the quorum can spare")
    site.assertEqual([], site.restarts(began))

    down.power_on()
    site.converge()


def stopped_service(site: Site) -> None:
    """It is started before any other member is stopped."""
    stopped = site.machine(site.random.choice(site.members))
    stopped.run("systemctl stop aviary")
    changes.restart_key(site)

    began = time.time()
    site.converge()
    start = min(seconds for seconds, *event in stopped.events() if seconds > began and event == ["started", "aviary"])
    site.assertLess(start, site.restarts(began)[0].last("stopping"))


def lost_directory(site: Site) -> None:
    changes.restart_key(site)
    kept = site.orders.rename(site.orders.with_name("kept"))
    with site.unchanged():
        site.assert_stops("Refuse data that the directory does not know")

    kept.rename(site.orders)
    site.converge()


def other_directory(site: Site) -> None:
    """`init` has made it again, with the same name, servers and ids, and therefore with other CAs."""
    changes.restart_key(site)
    ids = {int((folder / "myid").read_text()): folder.parent.name for folder in site.orders.glob("*/data")}
    servers = ",".join(ids[number] for number in sorted(ids))
    kept = site.orders.rename(site.orders.with_name("kept"))
    site.workstation.run(f"aviary init orders --servers {servers} --at /etc/aviary --data-dir {DATA}")
    with site.unchanged():
        site.assert_stops("Ask the ensemble for its members")

    shutil.rmtree(site.orders)
    kept.rename(site.orders)
    site.converge()


def emptied_machine(site: Site) -> None:
    """A fresh Debian under a member's name rejoins, and no other member restarts."""
    site.discard(site.random.choice(site.members))
    site.hosts = [site.machine(name) for name in site.members]
    site.apply(restarts=False)


def wrong_settings(site: Site) -> None:
    """An invalid value reaches no server's file, and a misspelled key is reported."""
    site.settings["tickTime"] = "never"
    with site.unchanged():
        site.assert_stops("Write zoo.cfg")
    del site.settings["tickTime"]

    site.settings["maxClientCnxs"] = 100
    warnings = site.converge().output.partition("Show the warnings")[2].partition("TASK [")[0]
    site.assertIn("maxClientCnxs", warnings)
    del site.settings["maxClientCnxs"]
    site.converge()


GUARDS = (member_down, stopped_service, lost_directory, other_directory, emptied_machine, wrong_settings)
