"""Sites in trouble, where the playbook must stop or must mend. Each case leaves a healthy site."""

import shutil
import time
from unittest import mock

from campaigns.playbook import changes
from campaigns.playbook.site import Site
from harness.installed import DATA
from harness.playbook import BACKUP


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


def wrong_inventory(site: Site) -> None:
    """A typo stops the run before it changes anything. An absent tenant that never existed gets a warning."""
    mistakes = [
        (site.variables, {"aviary_backup_keep": "14days"}, "Check the inventory"),
        (site.variables, {"aviary_administrator": []}, "Refuse unknown variables"),
        (site.tenants, {"app": {"conections": 5}}, "Refuse unknown variables"),
        (site.settings, {"maxClientCnxs": 100}, "Refuse keys"),
        (site.settings, {"tickTime": "never"}, "Write zoo.cfg"),
    ]
    for part, mistake, task in mistakes:
        with mock.patch.dict(part, mistake), site.unchanged():
            site.assert_stops(task)

    with mock.patch.dict(site.tenants, ap={"state": "absent"}), site.unchanged():
        output = site.deploy_inventory().output
    site.assertIn("never had a tenant ap.", output)
    site.assertNotIn("Could not match supplied host pattern", output)


def failing_backup(site: Site) -> None:
    """A backup that ends soon after its start fails the run, whoever has started it."""
    keeper = site.machine(site.keepers[0])
    keeper.run(f"systemctl stop aviary-backup; mv {BACKUP} /root/kept; mkdir {BACKUP}; touch {BACKUP}/other")
    site.assert_stops("Check that the backup stays up")

    keeper.run(f"systemctl stop aviary-backup; rm -r {BACKUP}; mv /root/kept {BACKUP}")
    site.converge()

    # A backup in a crash loop runs for a part of the time. This one looks healthy until the playbook watches it.
    keeper.run(r"(until grep -qsaxP 'sleep\x005\x00' /proc/[0-9]*/cmdline; do sleep 0.2; done;"
               " kill -KILL $(systemctl show --property MainPID --value aviary-backup)) &> /dev/null < /dev/null &")
    site.assert_stops("Check that the backup stays up")
    site.converge()


GUARDS = (member_down, stopped_service, lost_directory, other_directory, emptied_machine, wrong_inventory,
          failing_backup)
