"""MidoNet carries the packets of real network stacks, and runs haproxy and containers."""

import re
import time

from harness.marks import FULL, not_in_ci, only_in_full, timed
from harness.midonet_lab import LabCase

TIME_LIMIT_SECONDS = 1800 if FULL else 300
CUTS = 20 if FULL else 1
HAPROXY = "^haproxy -db"
CONTAINER = "^[^ ]*python3 /run/lab/web.py container"


@timed
class Packets(LabCase):
    def test_ping_and_curl_cross_a_bridge_a_router_and_nat(self):
        for sender, address, receiver, seen in (
                ("app", "10.0.0.3", "db", "10.0.0.2"), ("app", "10.0.1.3", "web2", "10.0.0.2"),
                ("db", "10.0.1.2", "web1", "10.0.0.3"), ("outside", "203.0.113.11", "db", "198.51.100.7"),
                ("app", "198.51.100.7", "outside", "203.0.113.10"), ("db", "198.51.100.7", "outside", "203.0.113.11"),
                ("db", "203.0.113.11", "db", "203.0.113.11")):
            self.assertEqual(receiver, self.curl(sender, address))
            self.assertEqual(seen, self.sh(f"grep GET /run/lab/web-{receiver}.log | tail -n 1").split()[0])
            for size in (56, 5001):
                self.sh(f"lab on {sender} ping -n -c 1 -w 30 -s {size} {address}")

    def test_udp_and_its_icmp_error_are_masqueraded(self):
        self.sh("lab on outside python3 -c 'from socket import *; s = socket(type=SOCK_DGRAM); s.bind((\"\", 7));"
                " s.sendto(*s.recvfrom(9000))' & echo=$!")
        self.eventually("lab on outside ss -lun | grep :7")
        client = "s = socket(type=SOCK_DGRAM); s.settimeout(30); s.connect(('198.51.100.7', 7))\n"
        self.python("app", client + "data = random.randbytes(4001); s.send(data); assert s.recv(9000) == data")
        self.sh("wait $echo")
        self.assertIn("refused", self.python(
            "app", client + "try: s.send(b'x'); s.recv(1)\nexcept OSError as error: print(error)"))

    def test_a_firewall_admits_only_return_flows(self):
        self.sh("lab api set-firewall app 'reject in'")
        self.eventually("lab on db ping -n -c 1 -w 1 10.0.0.2 | grep 'Packet filtered'")
        self.assertEqual(7, self.attempt("lab on db curl -m 30 10.0.0.2")[0])
        self.assertEqual("db", self.curl("app", "10.0.0.3"))
        self.sh("lab api delete firewall app")
        self.eventually("lab on db curl -m 1 10.0.0.2")

    def test_a_port_whose_link_is_down_gives_an_icmp_error(self):
        self.sh("lab on h2 ip link set t-db down")
        self.eventually("lab on app ping -n -c 1 -w 1 10.0.0.3 | grep 'Host Unreachable'")
        self.sh("lab on h2 ip link set t-db up")
        self.eventually("lab on app ping -n -c 1 -w 1 10.0.0.3")

    def test_a_machine_with_too_high_an_mtu_learns_the_right_one(self):
        self.sh("lab on web2 ip link set eth0 mtu 1500")
        self.addCleanup(self.sh, "lab on web2 ip link set eth0 mtu 1400")
        self.assertIn("mtu = 1400", self.attempt("lab on web2 ping -n -c 1 -w 30 -M do -s 1450 10.0.0.3")[1])
        self.attempt("lab on web2 ping -n -c 1 -w 1 -M dont -s 1450 10.0.1.2")
        self.eventually("lab api status | grep oversized")

    def test_another_clients_private_load_balancers_stop_no_other_traffic(self):
        for number in (1, 2):
            self.sh(f"lab api create-load-balancer p{number} back 10.0.1.11{number} web1 --auth digest:o:o")
        self.eventually("lab on app curl -m 5 10.0.0.3 && grep 'skips pool p2' /run/lab/agent-h1.log")
        self.assertEqual("web2", self.curl("app", "10.0.1.3"))

    def test_malformed_frames_are_counted(self):
        self.python("h1", "s = socket(AF_PACKET, SOCK_RAW); s.bind(('t-app', 0))\n"
                    "for n in range(100): s.send(bytes.fromhex('064d49444f01 020000000001 0800 45') + bytes(n))")
        self.eventually("lab api status | grep 'malformed: 100'")
        self.assertEqual("db", self.curl("app", "10.0.0.3"))

    def test_the_packets_of_a_flow_cause_no_requests(self):
        before = self.requests()
        self.sh("lab on app ping -n -q -f -c 10000 -w 100 10.0.0.3")
        print("requests during 20,000 packets:", requests := self.requests() - before)
        self.assertLess(requests, 1000, "more than the sessions' heartbeats")

    def requests(self):
        return sum(int(re.search(r"Received: (\d+)", srvr(self, number))[1]) for number in (1, 2, 3))

    def test_a_killed_backend_gets_no_new_connections(self):
        def backends():
            """The same source ports each time, whose earlier connections are still tracked."""
            return set(self.python("app", """
for port in range(20000, 20030):
    with create_connection(('10.0.1.100', 80), 30, ('', port)) as s:
        s.sendall(b'GET / HTTP/1.0\\r\\n\\r\\n'); print(s.makefile().read().split()[-1])""").split())

        self.eventually("lab api status | grep 'pool.* web1 web2'")
        self.assertEqual({"web1", "web2"}, backends())
        self.sh("lab stop web web1 KILL")
        self.eventually("lab api status | grep -F '(web1) web2' && grep 'health of web1@web' /run/lab/agent-h1.log")
        self.assertEqual({"web2"}, backends())
        self.sh("lab start web web1")
        self.eventually("lab on app curl -m 2 10.0.1.100 | grep web1")


def srvr(case, number):
    return case.sh(f"(exec 3<> /dev/tcp/10.9.0.{number}/2181; printf srvr >&3; cat <&3)")


@timed
@not_in_ci
class Download(LabCase):
    def test_a_connection_survives_a_leader_kill_agent_restarts_and_a_migration(self):
        leader = next(number for number in (1, 2, 3) if "leader" in srvr(self, number))
        faults = [f"lab stop aviary h{leader} KILL", "lab stop agent h1 && lab start agent h1", "lab migrate app h2",
                  "lab stop agent h3 && lab start agent h3"] + FULL * ["lab stop agent h2 KILL && lab start agent h2"]
        self.download("app", "outside", "198.51.100.7", faults)


class SingleProcessCase(LabCase):
    def running(self, pattern):
        """The pid and the host of each matching process. They come from one listing, since a process may end."""
        rows = (line.split(maxsplit=2) for line in self.sh("ps -e -ww -o pid=,ppid=,args=").splitlines())
        processes = {pid: (parent, command) for pid, parent, command in rows}

        def host_of(pid):
            parent, command = processes[pid]
            return match[1] if (match := re.search(r"--host (h\d)", command)) else host_of(parent)

        return [(pid, host_of(pid)) for pid, (_, command) in processes.items() if re.search(pattern, command)]

    def cut_repeatedly(self, pattern, works):
        for _ in range(CUTS):
            self.eventually(f"{works} && ! lab api status | grep gone")
            ((old, host),) = self.running(pattern)
            self.sh(f"lab cut {host}")
            end = time.monotonic() + 120
            while (running := self.running(pattern)) in ([], [(old, host)]):
                self.assertLess(time.monotonic(), end, "no other host took over")
                time.sleep(0.1)
            self.assertEqual(1, len(running))
            self.assertNotEqual(host, running[0][1])
            self.sh(f"lab heal {host}")
            self.eventually(f"$AVIARY status 10.9.0.{host[1]}:2181")
        self.eventually(works)


@timed
@not_in_ci
class Monitor(SingleProcessCase):
    @only_in_full
    def test_haproxy_never_runs_twice(self):
        self.cut_repeatedly(HAPROXY, "lab api status | grep 'pool.* web1 web2'")


@timed
@not_in_ci
class Container(SingleProcessCase):
    def test_a_container_is_restarted_never_runs_twice_and_dies_with_its_agent(self):
        self.sh("lab api create-port spare front 10.0.0.8 && lab api create-port vpn front 10.0.0.9")
        self.sh("lab api create-container unknown --command id --own-port spare")
        self.sh("lab api create-container vpn --command web --own-port vpn")
        for refused in ("create-container thief --command web --own-port db", "bind vpn h1", "delete port vpn"):
            self.assertEqual(1, self.attempt(f"lab api {refused}")[0], refused)
        # A container answers a second before it counts as running, and until then the scheduler may still move it.
        works = "lab api status | grep '^container *vpn .*RUNNING' && lab on app curl -m 1 10.0.0.9"
        self.eventually(works)
        self.sh(f"kill -9 {self.running(CONTAINER)[0][0]}")
        self.cut_repeatedly(CONTAINER, works)
        ((pid, host),) = self.running(CONTAINER)
        self.sh(f"lab stop agent {host} KILL")
        self.eventually(f"test ! -e /proc/{pid}")
        self.assertRegex(self.sh("lab api status"), "unknown +none")
