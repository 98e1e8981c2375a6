"""MidoNet programs Open vSwitch's VTEP emulator, and carries the packets of a machine behind it."""

import re
import time

import peers
from harness.deployment import wait
from harness.marks import not_in_ci, timed
from harness.midonet_lab import REMOTE_MACS, VTEP_CTL, SwitchCase

SWITCH, METAL = "10.9.0.10", "10.0.0.50"
MACHINES = {"app": "10.0.0.2", "db": "10.0.0.3"}
SECOND = f"{VTEP_CTL} --db=tcp:127.0.0.1:6640"
TOKEN = "Global . other_config:midonet-token"


def address_of(host):
    return f"10.9.0.{host[1]}"


class VTEPCase(SwitchCase):
    def await_flooding_to(self, host):
        self.eventually(f"{REMOTE_MACS} | grep 'unknown-dst.*/{address_of(host)}$'")

    def await_ping(self, machine):
        """Each attempt begins with a broadcast, so it needs the flooding proxy too."""
        self.eventually(f"lab on metal sh -c 'ip neighbour flush all; ping -n -c 1 -w 1 {MACHINES[machine]}'")


@timed
@not_in_ci
class Packets(VTEPCase):
    def test_the_machine_and_virtual_machines_on_two_hosts_reach_each_other(self):
        for machine, address in MACHINES.items():
            self.await_ping(machine)
            self.sh(f"lab on metal ping -n -c 1 -w 30 -s 5001 {address}")
            self.assertEqual("metal", self.curl(machine, METAL))
        self.download("metal", "db", MACHINES["db"], [])
        self.eventually("lab api status | grep '^switch *rack *10.9.0.10 *VNI 5000, MAC addresses learned: [1-9]'")
        self.assertRegex(self.sh(f"lab api trace app {METAL}:80"), r"(?s)goes to a VTEP.*\nsent to [^\n]*$")
        self.assertRegex(self.sh("lab api trace app 10.0.0.3:80"), r"\ndelivered$")

    def test_the_lab_passes_arguments_on_and_explains_why_the_machine_cannot_migrate(self):
        self.assertRegex(self.attempt("lab api trace -- -x 10.0.0.3:80")[1], r"\A(?!.*--server).*-x")
        self.assertIn("plugged into the switch", self.attempt("lab migrate metal h1")[1])
        self.assertIn("there is no machine", self.attempt("lab migrate wood h1")[1])

    def test_a_virtual_machine_finds_an_address_that_has_never_sent_anything(self):
        self.sh("lab on metal ip address add 10.0.0.51/24 dev eth0")
        self.assertEqual("metal", self.curl("db", "10.0.0.51"))

    def test_broadcasts_go_only_to_the_proxy_and_another_tenant_sees_nothing(self):
        self.sh("lab api create-network other 10.0.0.0/24 && lab api create-port twin other 10.0.0.2")
        self.sh("lab api create-port lone other 10.0.0.4")
        self.sh("lab machine twin 10.0.0.2/24 h1 && lab machine lone 10.0.0.4/24 h2")
        self.eventually("lab on twin curl -m 2 10.0.0.4")
        wire = self.capture("rack", "v-uplink", f"-e udp port 4789 and src {SWITCH}")
        from_metal = f"-Q in 'ip src {METAL} or (arp src {METAL} and arp[7] = 1)'"
        seen = {name: self.capture(name, "eth0", from_metal) for name in ("app", "twin", "lone")}

        self.attempt("lab on metal ping -n -c 2 -w 2 -b 10.0.0.255")
        self.assertNotEqual(0, self.attempt("lab on metal ping -n -c 1 -w 2 10.0.0.4")[0])
        self.eventually(f"lab on twin ping -n -c 1 -w 1 {METAL} | grep 'Host Unreachable'")
        for machine in MACHINES:
            self.await_ping(machine)
        self.eventually(f"grep '> 10.0.0.3: ICMP echo request' {wire} && grep 'echo request' {seen['app']}")

        frames = re.findall(r"> ([\d.]+)\.4789: VXLAN.*vni 5000\n\S+ > (\S+), (.*)", self.sh(f"cat {wire}"))
        print(*frames, sep="\n")
        self.assertEqual({address_of(self.proxy())}, {host for host, mac, _ in frames if mac == "ff:ff:ff:ff:ff:ff"})
        for address, host in ((MACHINES["app"], "h1"), (MACHINES["db"], "h2")):
            self.assertEqual({address_of(host)}, {to for to, _, text in frames if f"> {address}: ICMP" in text})
        self.assertIn("10.0.0.255", self.sh(f"cat {seen['app']}"))
        # The agent's own ICMP error has the unreachable address as its source.
        self.assertEqual((1, ""), self.attempt(f"grep -hv 'unreachable' {seen['twin']} {seen['lone']}"))

    def test_a_firewall_applies_in_both_directions(self):
        self.sh("lab api set-firewall db 'reject in'")
        self.addCleanup(self.sh, "lab api delete firewall db")
        self.eventually("lab on metal ping -n -c 1 -w 1 10.0.0.3 | grep 'Packet filtered'")
        self.assertEqual("metal", self.curl("db", METAL))
        self.sh(f"lab api set-firewall db 'reject out to {METAL}/32'")
        self.eventually(f"lab on db ping -n -c 1 -w 1 {METAL} | grep 'Packet filtered'")
        self.assertEqual("db", self.curl("metal", "10.0.0.3"))

    def start_second_switch(self, tunnel_address):
        """Its database is enough, at the lab's own address."""
        self.sh("cd /run/lab; rm -f second.db; ovsdb-tool create second.db /usr/share/openvswitch/vtep.ovsschema")
        self.sh("ovsdb-server second.db --remote=ptcp:6640 2> second.log & second=$!")
        self.addCleanup(self.sh, "kill $second; wait $second; lab api delete vtep second")
        self.eventually(f"{SECOND} add-ps second -- add-port second p1"
                        f" -- set Physical_Switch second tunnel_ips={tunnel_address}")

    def test_a_tunnel_address_that_two_tenants_switches_have_carries_no_frames(self):
        self.start_second_switch(SWITCH)
        self.sh(f"{SECOND} set {TOKEN}=f")
        self.sh("lab api create-vtep second 10.9.0.254 racks back --port p1 --vni 5001")
        # A switch that could not be programmed has no tunnel address yet.
        self.eventually("lab api status | grep -A 1 '^switch *second *unknown' | grep 'refuses the token'")
        self.await_ping("app")

        self.sh(f"{SECOND} remove Global . other_config midonet-token")
        self.eventually("lab api status | grep 'warning: VTEP second has the same tunnel address'")
        self.eventually("! lab on metal ping -n -c 1 -w 1 10.0.0.2")
        wire = self.capture("rack", "v-uplink", "-Q in udp port 4789")
        # An ARP request for web1, with the other tenant's VNI.
        frame = ("08000000 00138900 ffffffffffff 020000000060 0806 0001080006040001"
                 " 020000000060 0a00013c 000000000000 0a000102")
        self.python("rack", f"socket(type=SOCK_DGRAM).sendto(bytes.fromhex('{frame}'), ('10.9.0.1', 4789))")
        self.attempt("lab on web1 ping -n -c 1 -w 2 10.0.1.61")

        self.sh(f"{SECOND} set Physical_Switch second tunnel_ips=10.9.0.254")
        self.await_ping("app")
        self.eventually(f"grep 'vni 5000' {wire}")
        self.assertNotIn("vni 5001", self.sh(f"cat {wire}"))

    def test_a_second_switch_gets_broadcasts_but_not_the_frames_for_a_learned_address(self):
        self.start_second_switch("10.9.0.254")
        self.sh("lab api create-vtep second 10.9.0.254 racks front --port p1 --vni 5001")
        wire = self.capture("h1", "eth0", "udp port 4789 and dst 10.9.0.254")

        # The ARP request for an unused address marks the end of each attempt in the capture.
        self.eventually(f"number=$((${{number:-100}} + 1)); lab on app ping -n -c 1 -w 1 -s $number {METAL} &&"
                        f" ! lab on app ping -n -c 1 -w 1 10.0.0.$number && grep \"who-has 10.0.0.$number \" {wire} &&"
                        f" ! grep \"echo request.*length $((number + 8))$\" {wire}")
        self.assertIn("vni 5001", self.sh(f"cat {wire}"))

    def test_an_agent_on_another_udp_port_is_reported_and_left_out(self):
        self.sh('ip netns exec h3 "$MIDONET" --host odd --listen 10.9.0.3:4790 --server 10.9.0.3:2181 > /dev/null 2>&1'
                " & odd=$!")
        self.addCleanup(self.sh, "kill $odd; lab api delete port stray")
        self.sh("lab api create-port stray front 10.0.0.31")
        self.eventually("lab api bind stray odd")
        self.eventually("lab api status | grep 'warning: the agent of odd must listen on port 4789'")
        self.assertNotRegex(self.sh(REMOTE_MACS), r"02:.*/10\.9\.0\.3")
        self.await_ping("app")

    def drops(self, reason):
        return sum(map(int, re.findall(rf"dropped as .*{reason}: (\d+)", self.sh("lab api status"))))

    def test_foreign_frames_are_dropped_and_counted(self):
        def send(namespace, count, header="08000000 00138800", sender="0a00003c", length=50):
            """An ARP request for app. The VNI is 5000, and the sender 10.0.0.60."""
            request = f"0001080006040001 020000000060 {sender} 000000000000 0a000002"
            frame = f"{header} ffffffffffff 020000000060 0806 {request}"
            self.python(namespace, f"for _ in range({count}): socket(type=SOCK_DGRAM)"
                                   f".sendto(bytes.fromhex('{frame}')[:{length}], ('10.9.0.1', 4789))")

        expected = {"unknown switch": 3, "another VNI": 4, "malformed": 5, "spoofed": 8}
        before = {reason: self.drops(reason) for reason in expected}
        replies = self.capture("metal", "eth0", "-Q in arp dst 10.0.0.60 or arp dst 10.0.0.3 or arp dst 10.0.1.3")
        send("h3", 3)
        send("rack", 4, header="08000000 00138900")
        send("rack", 2, header="00000000 00138800")
        send("rack", 3, length=49)
        send("rack", 3, sender="0a000003")
        send("rack", 3, sender="0a000103")
        send("rack", 1, sender="0a000000")
        send("rack", 1, sender="0a0000ff")
        wait(lambda: expected == {reason: self.drops(reason) - before[reason] for reason in expected}, "the counts")
        self.assertNotIn("10.0.0.2 is-at", self.sh(f"cat {replies}"))

        send("rack", 1)
        self.eventually(f"grep '10.0.0.2 is-at' {replies}")


@timed
@not_in_ci
class Failures(VTEPCase):
    def resumes(self, fault, machine, check="true"):
        began = time.monotonic()
        self.sh(fault)
        self.eventually(check)
        self.await_ping(machine)
        print(f"benchmark: traffic resumes {time.monotonic() - began:.1f} s after '{fault}'")
        self.assertEqual("metal", self.curl(machine, METAL))

    def test_traffic_resumes_after_each_failure(self):
        proxy = self.proxy()
        self.resumes(f"lab stop agent {proxy} KILL", "db" if proxy == "h1" else "app")
        self.sh(f"lab start agent {proxy}")
        for machine in MACHINES:
            self.await_ping(machine)

        # The first migration has to wait for the next controller.
        controller = self.controller()
        self.sh(f"ip netns exec metal ping -n -O -i 0.2 {MACHINES['app']} > /run/lab/ping.log & ping=$!")
        self.resumes(f"lab stop node {controller} KILL", "db")
        self.resumes("lab migrate db h3", "db", f"! {REMOTE_MACS} | grep '^  02:.*/10.9.0.2$'")
        self.assertNotEqual(controller, self.controller())
        losses = self.sh("kill -INT $ping; wait $ping; grep -E 'loss|no answer' /run/lab/ping.log")
        print("benchmark: during that takeover,", losses)
        self.resumes("lab migrate db h2", "db")

        self.sh("lab stop switch rack KILL")
        self.eventually("lab api status | grep 'warning: .*tcp:10.9.0.10:6640'")
        self.sh("grep 'VTEP rack: .*trying again' /run/lab/node-*.log")
        self.resumes("lab start switch rack", "app")
        self.eventually("! lab api status | grep 'warning: .*6640'")

        self.download("metal", "app", MACHINES["app"], ["lab migrate app h3"])
        self.assertEqual((1, ""), self.attempt("grep 'unreadable entries' /run/lab/agent-*.log"))

        # A deleted VTEP is an unknown switch, and a new one may have another VNI.
        self.sh("lab api delete vtep rack")
        self.eventually("! lab on metal ping -n -c 1 -w 1 10.0.0.3 && lab api status | grep 'unknown switch'")
        self.sh(f"lab api create-vtep rack {SWITCH} racks front --port=-- --vni 16777215")
        self.eventually("lab api status | grep 'has no port named \"--\"'")
        self.sh("lab api delete vtep rack")
        self.resumes(f"lab api create-vtep rack {SWITCH} racks front --port t-metal --vni 16777215", "db")

        for host in {"h1", "h2", "h3"} - {controller}:
            self.sh(f"lab stop node {host}")
        self.eventually("lab api status | grep -A 1 '^switch.*state unknown' | grep 'start a cluster node'")
        self.await_ping("db")


@timed
@not_in_ci
class Fence(VTEPCase):
    def token(self):
        return self.sh(f"{VTEP_CTL} --if-exists get {TOKEN}").strip('"')

    def test_a_paused_controller_cannot_overwrite_its_successors_proxy(self):
        # With a port on each host, every host stays in the database. Only the token can then stop the late write.
        self.sh("lab api create-port idle front 10.0.0.30 && lab api bind idle h3")
        self.eventually(f"{REMOTE_MACS} | grep '^  02:.*/10.9.0.3$'")
        controller, old_proxy = self.controller(), self.proxy()

        log = "/run/lab/relay.log"
        self.sh("ovs-appctl -t ovsdb-server ovsdb-server/remove-remote ptcp:6640")
        self.eventually("! lab on rack ss -ltn | grep :6640")
        self.sh(f"ip netns exec rack python3 {peers.FOLDER}/late_transaction.py 6640 /run/openvswitch/db.sock"
                f" > {log} 2> {log}.errors & relay=$!")
        self.eventually(f"grep listening {log}")

        # The controller is paused in the middle of a write that names the old proxy.
        self.sh(f"{VTEP_CTL} del-mcast-remote midonet-5000 unknown-dst {address_of(old_proxy)}")
        self.eventually(f"grep 'holding.*unknown-dst' {log}")
        self.sh(f"kill -STOP $(< /run/lab/node-{controller}.pid); lab stop agent {old_proxy}")
        self.eventually(f"lab api status | grep '^VTEPs' | grep -vE ' ({old_proxy}|none) '")
        self.await_flooding_to(self.proxy())
        successor = self.controller()
        self.assertNotEqual(controller, successor)

        # The successor is paused too, so that it cannot repair the damage before the test has looked.
        expected = self.sh(REMOTE_MACS)
        others = " ".join(f"$(< /run/lab/node-{host}.pid)" for host in {"h1", "h2", "h3"} - {controller})
        self.sh(f"kill -STOP {others}; kill -USR1 $relay")
        self.eventually(f"grep answer {log}")
        flooding = self.sh(f"{VTEP_CTL} --bare --columns=MAC list Mcast_Macs_Remote").split()
        actual = self.sh(REMOTE_MACS)
        self.sh(f"kill -CONT {others} $(< /run/lab/node-{controller}.pid); lab start agent {old_proxy}")
        print(answer := self.sh(f"grep answer {log}"))
        self.assertEqual((["unknown-dst"], expected), (flooding, actual), "the late write was applied")
        self.assertIn('"error":"timed out"', answer, "this is how a database refuses a condition")

        self.eventually(f"grep 'stops the controller' /run/lab/node-{controller}.log")
        self.await_ping("app")

    def test_only_a_higher_token_keeps_a_controller_out(self):
        token, proxy = self.token(), self.proxy()
        damage = f"del-mcast-remote midonet-5000 unknown-dst {address_of(proxy)}"
        self.sh(f"{VTEP_CTL} set {TOKEN}={int(token, 16) + 1:016x} -- {damage}")
        self.eventually(f"lab api status | grep 'refuses the token {token}'")
        self.assertNotIn("unknown-dst", self.sh(REMOTE_MACS))

        lower = [f"set {TOKEN}={number:016x}" for number in (int(token, 16), int(token, 16) - 1, 0xf)]
        for change in (*lower, "remove Global . other_config midonet-token"):
            self.sh(f"{VTEP_CTL} {change} -- {damage}")
            self.await_flooding_to(proxy)
            self.assertEqual(token, self.token())
