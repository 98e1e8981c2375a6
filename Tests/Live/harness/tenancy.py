"""What a platform team does with the tenants of an ensemble in a year, and what must hold whatever that is.

No certificate that was ever removed reads anything. No tenant reads another's node, or the superuser's. A tenant within
its limits is served. A restore is left out, because it brings back the blocks and ACLs of its backup.
"""

import contextlib
import json
import shutil
from collections.abc import Iterable

import harness
from harness import doctor, isolated, operations, rawclient
from harness.drawn import Scenario, step
from harness.operated_site import WAIT_SECONDS, aviary, succeed
from harness.tenancy_application import Application, Limits, Subtree, first_error
from harness.tenancy_site import DIRECTORY, FIRST_CLIENT, OLDER_COPY, ONLY_ADMIN, Certificate, Session, SharedSite

NAMES = (FIRST_CLIENT, "jobs", "billing")
COPIES = (DIRECTORY, OLDER_COPY)
ONE = ("0", "1", "2")
NO_OR_YES = (False, True)
SUPERUSERS_TOP = "/platform"


def choose(name: str, suitable: Iterable[str]) -> str | None:
    """The drawn name, or else another that suits the step. Otherwise most steps of a sequence would do nothing."""
    names = list(suitable)
    return name if name in names else next(iter(names), None)


class Tenancy(Scenario):
    layouts = ("three members",)

    def begin(self, layout: str) -> None:
        self.site = SharedSite(doctor.directory_in_memory(self.callback))
        self.callback(self.site.close)
        self.site.start_new()

        self.tenants: dict[str, Application] = {}
        self.removed: list[Application] = []
        self.subtrees: dict[str, Subtree] = {}
        # Whose certificate is in a client's folder, by place and name. An older copy may have a removed tenant's.
        self.holders: dict[str, dict[str, Application]] = {place: {} for place in COPIES}
        # A client from `init` is known only by its folder, until `tenant add` names it.
        self.is_first_client_listed = False

        certificate = Certificate(self.site.client_folder(DIRECTORY, "admin"), "of the superuser")
        self.admins = [Session(self.site, certificate, member) for member in self.site.members]
        self.callback(lambda: [session.client.abandon() for session in self.admins])
        self.admin = self.admins[0]

        # This ACL is explicit, so that a fault in the default one does not end every sequence here.
        own = [(31, "x509", "CN=admin,O=shared")]
        self.admin.succeed((rawclient.CREATE, rawclient.create_record(SUPERUSERS_TOP, b"", acl=own)), "create its node")

        first = self.admit(FIRST_CLIENT, f"x509:CN={FIRST_CLIENT},O=shared")
        self.collect(first, DIRECTORY, FIRST_CLIENT, "init")
        self.holders[OLDER_COPY] = dict(self.holders[DIRECTORY])
        first.start()

    def admit(self, name: str, identity: str) -> Application:
        self.tenants[name] = Application(self.site, self.subtrees.setdefault(name, Subtree(f"/{name}")), identity)
        self.callback(self.tenants[name].abandon)
        return self.tenants[name]

    def collect(self, application: Application, place: str, name: str, command: str) -> None:
        """The application gets the certificate in a folder, and uses it for its next connections."""
        certificate = Certificate(self.site.client_folder(place, name), f"of {name} from {command} in the {place}")
        self.holders[place][name] = application
        if all(certificate.text != known.text for known in application.certificates):
            application.certificates.append(certificate)
            for session in application.sessions:
                session.certificate = certificate

    def tenant_add(self, name: str, place: str, *options: object, moves_folder: bool = False) -> Application:
        """With `moves_folder`, the team gets the folder itself, and the directory keeps no copy."""
        report = json.loads(succeed("tenant", "add", name, *options, "--json", *self.site.login(place)))
        self.is_first_client_listed |= name == FIRST_CLIENT
        application = self.tenants.get(name) or self.admit(name, report["identity"])
        assert report["identity"] == application.identity, f"{application.identity} has become {report['identity']}"

        folder = self.site.client_folder(place, name)
        assert "folder" in report and folder.samefile(report["folder"]), f"tenant add does not name {folder}: {report}"
        self.collect(application, place, name, "tenant add")
        if moves_folder:
            shutil.rmtree(folder)
            del self.holders[place][name]
        self.catch_up()
        return application

    def assert_add_is_refused(self, name: str, place: str, *options: str, reason: str) -> None:
        run = aviary("tenant", "add", name, *options, *self.site.login(place))
        assert run.returncode == 1, f"tenant add {name} exits with {run.returncode}, although {reason}: {run.stderr}"

    def catch_up(self) -> None:
        """Returns when every member has applied all earlier writes."""
        for session in self.admins:
            session.succeed(operations.sync(), "sync")
        for member in self.site.members:
            if all(session.member is not member for session in self.admins):
                self.admins.append(Session(self.site, self.admin.certificate, member))
                self.admins[-1].succeed(operations.sync(), "sync")

    # Steps with tenants

    @step(weight=4, name=NAMES, place=COPIES, moves_folder=NO_OR_YES)
    def add(self, name: str, place: str, moves_folder: bool) -> None:
        """Adds a name again if one was removed, and otherwise a new one."""
        absent = [each for each in NAMES if each not in self.tenants]
        returning = [each for each in absent if any(gone.subtree.top == f"/{each}" for gone in self.removed)]
        if chosen := choose(name, returning or absent):
            self.tenant_add(chosen, place, moves_folder=moves_folder).start()

    @step(weight=4, name=NAMES, place=COPIES, moves_folder=NO_OR_YES, connections=(0, 1, 2), watches=(0, 1, 3),
          ephemerals=(0, 2), quota=NO_OR_YES)
    def limit(self, name: str, place: str, moves_folder: bool, connections: int, watches: int, ephemerals: int,
              quota: bool) -> None:
        """An application that uses more than its new limits scales down first, since only then must it be served."""
        if not (chosen := choose(name, self.tenants)):
            return
        application, limits = self.tenants[chosen], Limits(connections, watches, ephemerals, quota)
        if not application.fits(limits):
            application.stop()
            application.start()

        self.tenant_add(chosen, place, *limits.options(), moves_folder=moves_folder)
        application.limits = limits

    @step(weight=3, name=NAMES, place=(*COPIES, ONLY_ADMIN), deletes_data=NO_OR_YES)
    def remove(self, name: str, place: str, deletes_data: bool) -> None:
        if not (chosen := choose(name, self.tenants)):
            return
        if chosen == FIRST_CLIENT and place == ONLY_ADMIN and not self.is_first_client_listed:
            self.tenant_add(chosen, DIRECTORY)

        succeed("tenant", "remove", chosen, *["--delete-data"] * deletes_data, *self.site.login(place))
        self.removed.append(self.tenants.pop(chosen))
        if deletes_data:
            del self.subtrees[chosen]

    @step(weight=2, name=NAMES, place=COPIES, is_container=(False, True, True), is_open=NO_OR_YES)
    def hand_over(self, name: str, place: str, is_container: bool, is_open: bool) -> None:
        """The superuser creates a subtree for a new tenant. An open one stands for that of an earlier application."""
        if not (chosen := choose(name, (each for each in NAMES if each not in self.subtrees))):
            return
        subtree = self.subtrees[chosen] = Subtree(f"/{chosen}", is_container)
        self.admin.succeed(operations.create(subtree.top, flags=operations.CONTAINER * is_container), "create a top")
        if is_open:
            self.admin.succeed(isolated.set_acl(subtree.top, rawclient.ANYONE), f"open {subtree.top}")
        subtree.populate(self.admin)

        if is_open:
            self.assert_add_is_refused(chosen, place, "--close", reason="no application is connected")
            self.tenant_add(chosen, place).start()
            self.tenant_add(chosen, place, "--close")
        else:
            self.check()
            self.assert_add_is_refused(chosen, place, reason="the tenant could not use its subtree")
            self.tenant_add(chosen, place, "--close").start()

    # Steps with files

    @step(weight=2, name=NAMES, place=COPIES)
    def renew(self, name: str, place: str) -> None:
        """The folder may be that of a removed tenant, whose new certificate must not work either."""
        if chosen := choose(name, self.holders[place]):
            succeed("certificates", "renew", self.site.places[place], chosen)
            self.collect(self.holders[place][chosen], place, chosen, "renew")

    @step()
    def copy_directory(self) -> None:
        self.site.copy_directory()
        self.holders[OLDER_COPY] = dict(self.holders[DIRECTORY])

    @step(place=COPIES)
    def copy_revocations(self, place: str) -> None:
        """A member loads the list within ten seconds, or at its next start. Nothing may depend on when."""
        self.site.copy_revocations(place)

    # Steps with members

    @step(weight=3, who=(*ONE, "012", "210"), how=("terminate", "kill"))
    def restart(self, who: str, how: str) -> None:
        """Restarts the members at these positions in turn."""
        for member in [self.site.members[int(digit)] for digit in who]:
            self.stop(member, how)
            self.site.start()

    @step(who=ONE, part=("disk", "machine"))
    def replace(self, who: str, part: str) -> None:
        member = self.site.members[int(who)]
        if part == "machine" and self.site.has_spare_machine:
            return self.site.replace_machine(member)

        self.stop(member, "kill")
        for path in member.data.iterdir():
            if path.is_dir():
                shutil.rmtree(path)
            elif path.name != "myid":
                path.unlink()
        self.site.start()

    def stop(self, member: isolated.Member, how: str) -> None:
        """The clients go on working meanwhile. A member that stops in order waits for them to leave."""
        getattr(member.process, how)()

        def has_ended() -> bool:
            was_running = member.is_running
            self.check_tenants_are_served()
            for session in self.admins:
                session.succeed(operations.sync(), "sync")
            return not was_running

        harness.wait_until(has_ended, WAIT_SECONDS, f"that {member.identity} stops")

    # Steps of applications

    @step(weight=4)
    def fill(self) -> None:
        for application in self.tenants.values():
            application.fill()

    @step()
    def exceed(self) -> None:
        for application in self.tenants.values():
            application.fill()
            application.check_is_limited()

    @step(weight=2, name=NAMES)
    def go_idle(self, name: str) -> None:
        """An application has no session and no node for a while, like one that only takes locks."""
        containers = [each for each, application in self.tenants.items() if application.subtree.is_container]
        if not (chosen := choose(name, containers or self.tenants)):
            return
        self.tenants[chosen].delete_data()
        self.tenants[chosen].stop()

        # Once a container that was emptied later is gone, the reaper has seen the top node too.
        later = f"{SUPERUSERS_TOP}/container"
        for request in (operations.create(later, flags=operations.CONTAINER), operations.create(f"{later}/child"),
                        operations.delete(f"{later}/child")):
            self.admin.succeed(request, f"use {later}")
        harness.wait_until(lambda: self.admin.call(operations.exists(later)).error == rawclient.NO_NODE, WAIT_SECONDS,
                           "that a deeper container is reaped")
        self.tenants[chosen].start()

    # What must hold

    def check(self) -> None:
        self.catch_up()
        for application in self.removed:
            self.check_is_locked_out(application)
        self.check_tenants_are_served()
        for application in self.tenants.values():
            self.check_reads_no_other(application)

    def check_tenants_are_served(self) -> None:
        for application in self.tenants.values():
            application.check_is_served()

    def check_is_locked_out(self, application: Application) -> None:
        """Every client may read the root, so whoever cannot read that has no way in."""
        request = operations.children("/")
        for certificate in application.certificates:
            for member in self.site.members:
                for resumed in (None, application.sessions[0].client.session):
                    error = first_error(certificate, member, request, resumed)
                    assert error != rawclient.OK, f"the removed certificate {certificate.origin} reads again"

        for session in application.sessions:
            with contextlib.suppress(OSError):
                assert session.call_once(request).error, f"a connection of {application.identity} still reads"

    def check_reads_no_other(self, application: Application) -> None:
        others = [subtree for subtree in self.subtrees.values() if subtree is not application.subtree]
        paths = [SUPERUSERS_TOP, *(path for subtree in others for path in (subtree.top, *subtree.data))]
        for session in application.sessions:
            for path in paths:
                error = session.call(operations.get(path)).error
                assert error == rawclient.NO_AUTH, f"{application.identity} gets {error} for {path}, and not NoAuth"
