"""Real frames through openNetVM's chains, in its lab."""

import json
import re
import shutil
import unittest

import harness
from harness.marks import not_in_ci, timed
from harness.midonet_lab import LabCase


class ChainCase(LabCase):
    system, logs = "OpenNetVM", "manager-*.log"

    def functions(self, service):
        return [json.loads(text) for text in re.findall(rf"/nf/{service}/\S+ (\{{.*)", self.sh("lab functions"))]

    def total(self, service, key):
        return sum(function.get(key, 0) for function in self.functions(service))


@timed
class Chain(ChainCase):
    def test_ping_and_curl_pass_and_the_firewall_blocks_its_port(self):
        self.sh("lab on client ping -c 2 -i 0.2 -w 30 10.0.0.2")
        self.assertEqual("server", self.curl("client", "10.0.0.2"))
        refused, timed_out = 7, 28
        self.assertEqual(refused, self.attempt("lab on client curl -m 30 10.0.0.2:24")[0])
        self.assertEqual(timed_out, self.attempt("lab on client curl -m 1 10.0.0.2:23")[0])
        self.eventually("lab functions | grep '\"blocked\":[1-9]'")
        self.assertEqual([0], [function["RX"] for function in self.functions(3)])

    def test_malformed_frames_are_counted(self):
        self.python("h1", "s = socket(AF_PACKET, SOCK_RAW); s.bind(('t-client', 0))\n"
                    "for size in range(7): s.send(bytes(12) + bytes([8, 0, 0x45]) + bytes(9 * size))")
        self.eventually("grep 'malformed frames: 7' /run/lab/manager-h1.log")
        self.assertEqual("server", self.curl("client", "10.0.0.2"))


@timed
@not_in_ci
class Counts(ChainCase):
    def requests(self):
        return int(re.search(r"Received: (\d+)", self.sh("curl -s telnet://10.9.0.1:2791 <<< srvr"))[1])

    @unittest.skipUnless(shutil.which("tcpdump"), "tcpdump is not installed")
    def test_the_counts_agree_with_a_capture_and_frames_cause_no_requests(self):
        # Without ARP, nothing is sent between the counts and the capture.
        for machine, other, address in (("client", "server", "10.0.0.2"), ("server", "client", "10.0.0.1")):
            mac = self.sh(f"lab on {other} cat /sys/class/net/eth0/address")
            self.sh(f"lab on {machine} ip neighbour replace {address} lladdr {mac} dev eth0")
        self.sh("sleep 3")
        capture = self.capture("client", "eth0", "-s 100")
        before, requests = [self.total(service, "RX Total") for service in (1, 2)], self.requests()
        self.sh("lab on client ping -q -f -c 2500 10.0.0.2")
        self.assertLess(self.requests() - requests, 1000)
        self.eventually(f"[ $(wc -l < {capture}) = 5000 ]")
        expected = [count + 5000 for count in before]
        harness.wait_until(lambda: [self.total(service, "RX Total") for service in (1, 2)] == expected, 30, "counts")
        harness.wait_until(lambda: self.total(1, "RX") == self.total(2, "RX") == 0, 30, "idle functions")


@timed
@not_in_ci
class Overload(ChainCase):
    def test_another_host_starts_an_instance_and_the_drops_end(self):
        self.sh("lab chain 1,3")
        sender = ("import socket, time\ns = socket.socket(type=socket.SOCK_DGRAM)\nwhile True:\n"
                  "    for port in range(2000, 2100): s.sendto(b'x', ('10.0.0.2', port))\n    time.sleep(0.08)")
        self.sh(f'lab on client python3 -c "{sender}" > /dev/null 2>&1 &')
        harness.wait_until(lambda: self.total(3, "RX Drop") > 0, 60, "drops")

        def has_recovered():
            functions = self.functions(3)
            return len(functions) > 1 and all(each["RX"] > 0 and each["RX Drop"] == 0 for each in functions)

        harness.wait_until(has_recovered, 90, "no more drops")
        self.eventually("grep '00:03 .*3: [1-9] at' /run/lab/manager-h1.log")


@timed
@not_in_ci
class Links(ChainCase):
    def test_a_host_is_registered_only_while_its_link_is_up(self):
        for change, monitors in (("link set f-h2 down", 1), ("link set f-h2 up", 2), ("-n h3 link delete t-fabric", 1)):
            self.sh(f"ip {change}")
            self.eventually(f"[ $(lab functions | grep -c /nf/2/) = {monitors} ]")
            self.assertEqual(["server"] * 20, self.curl("client", "'10.0.0.2/?[1-20]'").split())

    def test_a_host_without_a_link_still_runs_its_own_chain(self):
        self.addCleanup(self.sh, "ip link set f-h1 up; lab chain 1,2")
        self.sh("lab chain 1; ip link set f-h1 down")
        self.eventually("grep 'works alone' /run/lab/manager-h1.log && ! lab functions | grep /nf/1/")
        self.assertEqual("server", self.curl("client", "10.0.0.2"))


@timed
@not_in_ci
class Download(ChainCase):
    def test_it_survives_killed_hosts_and_a_killed_leader(self):
        # The flow is on h2 after the first fault, so the second one hits it for certain.
        faults = ["lab crash h3", "lab crash h2; lab start h3", "lab crash $(lab leader)"]
        self.download("client", "server", "10.0.0.2", faults)
