"""MidoNet's routes, BGP uplinks and VPN, with real daemons."""

import functools
import shutil
import time
import unittest

from harness.marks import not_in_ci, timed
from harness.midonet_lab import LabCase

SHELL = '"$AVIARY" shell --quiet -server 10.9.0.1:2181'
needs_daemons = unittest.skipUnless(
    all(map(shutil.which, ("/usr/sbin/bird", "wireguard-go", "wg", "tcpdump"))),
    "bird2, wireguard-go, wireguard-tools or tcpdump is not installed",
)


@timed
class Routes(LabCase):
    def test_the_outside_reaches_a_load_balancer_whose_members_change(self):
        self.sh("lab api create-floating-ip 203.0.113.12 web")
        for member in ("web1", "web2"):
            self.sh(f"lab api set-members web {member}")
            self.eventually(f"[ $(lab on outside curl -s -m 2 '203.0.113.12/?[1-9]' | grep -c {member}) = 9 ]")
        self.assertNotEqual(0, self.attempt("lab api set-members web app")[0])
        self.assertNotEqual(0, self.attempt("lab api delete load-balancer web")[0])

    def test_a_route_moves_to_its_second_port_and_never_to_the_uplink(self):
        for number in (1, 2):
            self.sh(f"lab api create-port gw{number} front 10.0.0.2{number}")
            self.sh(f"lab machine gw{number} 10.0.0.2{number}/24 h2")
            self.sh(f"lab on gw{number} ip address add 192.168.9.1/32 dev lo")
            self.sh(f"lab api create-route far{number} 192.168.9.0/24 gw{number}")
        for name in ("gw1", "gw2"):
            self.eventually(f"lab on app curl -m 2 192.168.9.1 | grep {name}")
            self.assertEqual("app", self.curl(name, "--interface 192.168.9.1 10.0.0.2"))
            self.sh(f"lab on {name} ip link set eth0 down")
        self.eventually("lab api trace app 192.168.9.1:80 | grep 'dropped: port gw2 is down'")

    def test_a_damaged_container_can_be_deleted_with_its_port(self):
        self.sh("lab api create-port own front 10.0.0.30 && lab api create-container job --command none --own-port own")
        self.sh(f"{SHELL} sync / && {SHELL} set /midonet/zoom/0/models/ServiceContainer/job junk")
        self.sh("lab api delete container job && lab api delete port own")


@timed
@not_in_ci
@needs_daemons
class Uplinks(LabCase):
    def shows(self, fault, status):
        began = time.monotonic()
        self.sh(fault)
        self.eventually(f"timeout 2 lab api status | grep -E '^gateway.*{status}'")
        print(f"benchmark: the status shows '{fault}' after {time.monotonic() - began:.1f} s")

    def test_a_download_survives_the_loss_of_either_peer_and_of_either_host(self):
        self.sh("lab bgp")
        faults = []
        for peer, host in (("isp1", "h2"), ("isp2", "h3")):
            faults += [
                (f"kill -STOP $(< bird-{peer}.pid)", f"{peer}.*neighbours: 0"),
                (f"kill -CONT $(< bird-{peer}.pid)", f"{peer}.*routes: 1"),
                (f"lab crash {host}", f"{peer}.*down"),
                (f"lab start aviary {host}; lab start agent {host}", f"{peer}.*routes: 1"),
            ]
        self.download("app", "outside", "198.51.100.7", [functools.partial(self.shows, *each) for each in faults[:-1]])


@timed
@not_in_ci
@needs_daemons
class VPN(LabCase):
    def test_the_remote_subnet_outlives_the_containers_host_and_nothing_leaves_in_plaintext(self):
        self.sh("lab bgp && lab vpn && echo confidential > /run/lab/outside/www/secret")
        routes = "".join(f"route {net} blackhole; " for net in ("192.168.7.0/24", "192.168.7.0/25", "198.19.0.0/25"))
        for peer in ("isp1", "isp2"):
            self.sh(f"cd /run/lab/{peer}; echo 'protocol static {{ ipv4; {routes}}}' >> bird.conf")
            self.sh("birdc -s bird.ctl configure")
        # A learned route still refines a static route to an uplink.
        self.sh("lab api create-route public 198.19.0.0/24 shop-uplink@isp2")
        self.eventually("lab api trace app 198.19.0.200:80 | grep 'routes 198.19.0.0/24'")
        self.eventually("lab api trace app 198.19.0.1:80 | grep 'has learned 198.19.0.0/25'")
        captures = " ".join(self.capture(peer, "eth0", "-A") for peer in ("isp1", "isp2"))
        host = self.sh("lab api status | grep '^container' | grep -o 'h[123]'")
        machine = "db" if host == "h1" else "app"
        self.assertEqual("confidential", self.curl(machine, "192.168.7.1/secret"))
        self.sh(f"lab crash {host}")
        self.eventually(f"lab on {machine} curl -m 2 192.168.7.1/secret | grep confidential")
        self.curl(machine, "198.51.100.7/in-the-clear")
        self.eventually(f"grep -a in-the-clear {captures} && grep -a '51820: UDP' {captures} > /dev/null")
        self.assertEqual((1, ""), self.attempt(f"grep -aE 'confidential|secret|192.168.7' {captures}"))


@timed
@not_in_ci
class Outage(LabCase):
    def test_agents_do_not_wait_for_their_own_abandoned_sessions(self):
        self.sh("lab stop aviary h1 KILL; lab stop aviary h2 KILL")
        self.eventually("[ $(grep -l 'lost its session' /run/lab/agent-*.log | wc -l) = 3 ]")
        self.sh("lab start aviary h1; lab start aviary h2")
        self.eventually("lab on app curl -m 1 10.0.1.3")
        self.assertEqual((1, ""), self.attempt("grep 'waiting for the session' /run/lab/agent-*.log"))
