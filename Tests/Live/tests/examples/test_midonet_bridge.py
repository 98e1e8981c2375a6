"""MidoNet's bridges learn from the frames of real network stacks, and flood them."""

import collections
import json
import re
import time

from harness.deployment import wait
from harness.marks import not_in_ci, timed
from harness.midonet_lab import REMOTE_MACS, SwitchCase

TIME_LIMIT_SECONDS = 600
ADDRESSES = {"app": "10.0.0.2", "db": "10.0.0.3", "peer": "10.0.0.4", "shy": "10.0.0.5", "metal": "10.0.0.50"}
GROUPS = ("10.0.0.255", "255.255.255.255", "239.1.2.3")
SHELL = "$AVIARY shell -server 10.9.0.1:2181"
TABLES = "/midonet/zoom/0/tables"
MAC_TABLE, ROUTER_TABLE = f"{TABLES}/Network/front/mac_table/0", f"{TABLES}/Router/shop/arp_table"
LISTENER = """
from socket import *
s = socket(type=SOCK_DGRAM); s.bind(("", 999))
s.setsockopt(IPPROTO_IP, IP_ADD_MEMBERSHIP, inet_aton("239.1.2.3") + inet_aton("{address}"))
while True: print(s.recv(9000).decode().strip(), flush=True)
"""


def flooder(label, destinations=GROUPS, count=15, pause=0.02, size=0):
    """A program that sends numbered datagrams to each destination in turn."""
    return f"""
import time
from socket import *
s = socket(type=SOCK_DGRAM); s.setsockopt(SOL_SOCKET, SO_BROADCAST, 1)
s.setsockopt(SOL_SOCKET, SO_BINDTODEVICE, b"eth0"); s.setsockopt(IPPROTO_IP, IP_MULTICAST_LOOP, 0)
destinations = {json.dumps(destinations)}
for n in range({count}):
    s.sendto(f"{label}-{{n}}".ljust({size}).encode(), (destinations[n % len(destinations)], 999))
    time.sleep({pause})"""


class BridgeCase(SwitchCase):
    """The network also has `peer`, on the host of app, and `shy`, whose firewall admits nothing."""

    def setUp(self):
        super().setUp()
        if self.attempt("[ -d /run/lab/shy ]")[0] == 0:
            return
        for name, host in (("peer", "h1"), ("shy", "h3")):
            self.sh(f"lab api create-port {name} front {ADDRESSES[name]}")
            self.sh(f"lab machine {name} {ADDRESSES[name]}/24 {host}")
        self.sh("lab api set-firewall shy 'reject in'")
        for name, address in ADDRESSES.items():
            self.sh(f"lab on {name} python3 -c '{LISTENER.format(address=address)}' > /run/lab/{name}.udp &")
            self.eventually(f"lab on {name} ss -lun | grep :999")
            if name != "metal":
                self.eventually(f"lab on {name} ping -n -c 1 -w 1 {ADDRESSES['metal']}")

    def mac(self, machine):
        return self.sh(f"lab on {machine} cat /sys/class/net/eth0/address")

    def table(self, path):
        """For each key, the port or the MAC address."""
        return dict(re.findall(r"([\w:.]+),([\w:-]+)[,;]", self.sh(f"{SHELL} ls {path}")))

    def received(self, machine, label):
        return collections.Counter(self.attempt(f"grep '^{label}-' /run/lab/{machine}.udp")[1].split())

    def flood(self, sender, label, count=15, **options):
        self.python(sender, flooder(label, count=count, **options))
        return collections.Counter(f"{label}-{n}" for n in range(count))


@timed
@not_in_ci
class Flooding(BridgeCase):
    def test_broadcasts_and_multicasts_reach_each_machine_that_admits_them_once(self):
        for sender in ("app", "db", "metal"):
            seen = {name: self.capture(name, "eth0", "-Q in udp port 999") for name in (*ADDRESSES, "web1")}
            sent = self.flood(sender, sender)
            receivers = {"app", "db", "peer", "metal"} - {sender}
            wait(lambda s=sender, r=receivers, e=sent: all(self.received(m, s) == e for m in r), "all datagrams")

            # Time for a duplicate to arrive, and for tcpdump to print.
            time.sleep(2)
            counts = {name: self.sh(f"cat {file}").count("UDP") for name, file in seen.items()}
            self.assertEqual({name: 15 * (name in receivers) for name in seen}, counts)

    def test_a_fragmented_broadcast_arrives(self):
        sent = self.flood("app", "large", count=3, size=4000)
        wait(lambda: self.received("db", "large") == self.received("metal", "large") == sent, "all datagrams")

    def test_unknown_unicast_is_flooded_unless_it_is_for_a_port(self):
        for sender in ("app", "metal"):
            seen = {name: self.capture(name, "eth0", "-Q in udp port 999") for name in ADDRESSES}
            for address in ("10.0.0.77", ADDRESSES["db"]):
                self.sh(f"lab on {sender} ip neighbour replace {address} lladdr 02:09:09:09:09:09 dev eth0")
            self.flood(sender, "unknown", destinations=("10.0.0.77", ADDRESSES["db"]), count=10)
            self.sh(f"lab on {sender} ip neighbour flush nud permanent dev eth0")

            time.sleep(2)
            counts = {name: self.sh(f"cat {file}").count("UDP") for name, file in seen.items()}
            self.assertEqual({"app": 5, "peer": 5, "metal": 5, "db": 10, "shy": 0} | {sender: 0}, counts)

    def test_a_senders_firewall_judges_each_copy(self):
        self.sh("lab api set-firewall app 'deny out to 10.0.0.3' 'deny out to 10.0.0.50'")
        self.addCleanup(self.sh, "lab api delete firewall app")
        self.eventually("! lab on app ping -n -c 1 -w 1 10.0.0.3")
        sent = self.flood("app", "denied")
        wait(lambda: self.received("peer", "denied") == sent, "the datagrams for peer")
        self.assertEqual({}, self.received("db", "denied") + self.received("metal", "denied"))

    def test_a_frame_that_a_switch_sends_to_two_proxies_arrives_once(self):
        seen = self.capture("db", "eth0", "-Q in arp src 10.0.0.60")
        announcement = ("08000000 00138800 ffffffffffff 020000000060 0806 0001080006040001"
                        " 020000000060 0a00003c 000000000000 0a00003c")
        self.python("rack", f"for host in '13': socket(type=SOCK_DGRAM)"
                            f".sendto(bytes.fromhex('{announcement}'), ('10.9.0.' + host, 4789))")
        self.eventually(f"grep ARP {seen}")
        time.sleep(2)
        self.assertEqual(1, self.sh(f"cat {seen}").count("ARP"))


@timed
@not_in_ci
class ProxyChange(BridgeCase):
    def test_no_frame_is_duplicated_or_sent_back(self):
        echoes = self.capture("metal", "eth0", f"-Q in src {ADDRESSES['metal']}")
        for round_ in range(2):
            proxy = self.proxy()
            sender, receiver = ("shy", "db") if proxy == "h1" else ("app", "peer")
            self.sh(f"(sleep 2; lab stop agent {proxy}; lab start agent {proxy}) &")
            code = flooder(f"machine{round_}", count=400, pause=0.03)
            self.sh(f"lab on {sender} python3 -c '{code}' & sender=$!")
            self.flood("metal", f"metal{round_}", count=400, pause=0.03)
            self.sh("wait $sender")
            self.assertNotEqual(proxy, self.proxy())

            for label in (f"metal{round_}", f"machine{round_}"):
                wait(lambda m=receiver, text=label: f"{text}-399" in self.received(m, text), "the last datagram")
                counts = {name: self.received(name, label) for name in ADDRESSES}
                print(label, {name: len(count) for name, count in counts.items()})
                self.assertEqual({1}, {number for count in counts.values() for number in count.values()})
        self.assertEqual("", self.sh(f"cat {echoes}"))


@timed
@not_in_ci
class Learning(BridgeCase):
    def test_the_tables_and_the_switch_follow_a_machines_own_address(self):
        for machine in ("app", "db", "web2"):
            self.sh(f"lab on {machine} ping -n -c 1 -w 30 10.0.1.2")
        self.assertEqual("db", self.table(MAC_TABLE)[self.mac("db")])
        self.assertEqual(self.mac("web1"), self.table(ROUTER_TABLE)["10.0.1.2"])

        senders = ("app", "web2", "metal")
        for sender in senders:
            self.sh(f"lab on {sender} ping -n -c 1 -w 30 10.0.0.3")
        self.sh("lab on db sh -c 'echo 1 > /proc/sys/net/ipv4/conf/eth0/arp_notify'")
        began = time.monotonic()
        self.sh("lab on db ip link set eth0 address 52:54:00:00:00:03")
        for sender in senders:
            self.sh(f"lab on {sender} ping -n -c 1 -i 0.1 -w 30 10.0.0.3")
        print(f"benchmark: traffic resumes {(gap := time.monotonic() - began):.2f} s after a new MAC address")
        self.assertLess(gap, 2)

        self.assertIn("52:54:00:00:00:03", self.sh("lab on app ip neighbour show 10.0.0.3"))
        self.assertEqual("52:54:00:00:00:03", self.table(ROUTER_TABLE)["10.0.0.3"])
        self.eventually(f"{REMOTE_MACS} | grep '52:54:00:00:00:03.*/10.9.0.2$'")

    def test_a_router_asks_once_for_all_hosts(self):
        self.sh("lab api create-port quiet back 10.0.1.9 && lab machine quiet 10.0.1.9/24 h3")
        wait(lambda: "10.0.1.9" in self.table(ROUTER_TABLE), "the entry")
        requests = self.capture("quiet", "eth0", "-Q in arp[7] = 1")
        entry = re.search(r"10\.0\.1\.9,[\w:;]+,\d+", self.sh(f"{SHELL} ls {ROUTER_TABLE}"))[0]
        self.sh(f"{SHELL} delete '{ROUTER_TABLE}/{entry}'")

        self.sh("lab on app ping -n -c 1 -w 30 10.0.1.9")
        self.eventually(f"grep 'who-has 10.0.1.9' {requests}")
        self.assertEqual(self.mac("quiet"), self.table(ROUTER_TABLE)["10.0.1.9"])
        self.sh("lab on db ping -n -c 1 -w 30 10.0.1.9")
        time.sleep(2)
        self.assertEqual(1, self.sh(f"cat {requests}").count("who-has"))

    def test_a_mac_address_stays_with_its_first_port(self):
        # The switch believes metal, and no longer finds peer. No other test needs that path.
        for thief, victim in (("peer", "db"), ("peer", "metal"), ("metal", "peer")):
            own, stolen = self.mac(thief), self.mac(victim)
            self.sh(f"lab on {victim} ping -n -c 1 -w 30 10.0.0.2")
            self.sh(f"lab on {thief} ip link set eth0 address {stolen}")
            status = self.attempt(f"lab on {thief} ping -n -c 1 -w 2 10.0.0.2")[0]
            self.sh(f"lab on {thief} ip link set eth0 address {own}")
            self.assertNotEqual(0, status)
            self.assertNotEqual(thief, self.table(MAC_TABLE).get(stolen))
            self.assertEqual(victim, self.curl("app", ADDRESSES[victim]))

    def test_a_gateway_may_have_a_free_address_or_a_ports(self):
        for gateway in ("10.0.0.1", "10.0.0.3"):
            self.sh(f"lab on peer ip route replace default via {gateway}")
            self.assertEqual("outside", self.curl("peer", "198.51.100.7"))

    def test_an_entry_follows_a_migration_and_ends_with_its_agents_session(self):
        mac = self.mac("shy")
        self.sh("lab migrate shy h2")
        self.eventually(f"lab on shy curl -sS -m 1 10.0.0.2 && {REMOTE_MACS} | grep '{mac}.*/10.9.0.2$'")
        self.sh("lab stop agent h3 && lab start agent h3")
        self.assertEqual("shy", self.table(MAC_TABLE)[mac])

        self.sh("lab stop agent h2 KILL")
        self.eventually(f"! {SHELL} ls {MAC_TABLE} | grep {mac}")
        self.sh("lab start agent h2")
        for address in ("10.0.0.3", "10.0.1.2", "198.51.100.7"):
            self.eventually(f"lab on metal curl -sS -m 1 10.0.0.3 && lab on app curl -sS -m 1 {address}")


@timed
@not_in_ci
class Storms(BridgeCase):
    def storm(self, machine, frame):
        """Sends up to 1,000 frames a second. Returns the ensemble's writes in five seconds after the first three."""
        def zxid():
            text = self.sh("(exec 3<> /dev/tcp/10.9.0.1/2181; printf srvr >&3; cat <&3)")
            return int(re.search(r"Zxid: (\w+)", text)[1], 16)

        code = ('import socket, time\ns = socket.socket(socket.AF_PACKET, socket.SOCK_RAW); s.bind(("eth0", 0))\n'
                f'for n in range(65536): s.send(bytes.fromhex(f"{frame}")); time.sleep(0.001)')
        self.sh(f"ip netns exec {machine} python3 -c '{code}' & storm=$!")
        time.sleep(3)
        before = zxid()
        time.sleep(5)
        print(f"benchmark: writes during a storm from {machine}:", writes := zxid() - before)
        self.sh("kill $storm")
        return writes

    def test_storms_cause_no_writes_once_a_port_is_at_its_limits(self):
        def announcement(mac, address):
            return f"ffffffffffff {mac} 0806 0001080006040001 {mac} {address} 000000000000 {address}"

        own = self.mac("app").replace(":", "")
        storms = [
            ("app", announcement(own, "0a000002")), ("app", announcement("0200aaaa{n % 2:04x}", "0a000002")),
            ("peer", announcement("0200bbbb{n:04x}", "0a000004")),
            ("metal", announcement("0200cccc{n:04x}", "0a0000{100 + n % 150:02x}"))]
        # Each agent writes the number of its flows, so the cloud must be idle. A few entries expire meanwhile.
        self.sh("lab api delete load-balancer web")
        self.eventually("! lab api status | grep 'flows: [1-9]'")
        for machine, frame in storms:
            self.assertLess(self.storm(machine, frame), 5)

        self.assertEqual(16, list(self.table(MAC_TABLE).values()).count("peer"))
        self.assertRegex(self.sh("lab api status"), r"(?s)over the limit of MAC addresses.*over the flooding rate")
        self.assertEqual("db", self.curl("shy", "10.0.0.3"))
