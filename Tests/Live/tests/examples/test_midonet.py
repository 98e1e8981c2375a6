"""MidoNet as separate processes on three hosts: flow state in Redis, and the failover of its cluster services."""

import signal
import time

from harness.deployment import wait
from harness.marks import FULL, not_in_ci, timed
from harness.midonet import CloudCase

CONNECTIONS_PER_SECOND = 1000
LOAD_SECONDS = 300 if FULL else 2
BURST = 50
# ARP entries come and go, and NAT blocks are leased. One second of flow state would be 2,000 nodes.
MAXIMUM_NEW_NODES = 20


def endpoints(number):
    """The source port and destination of a connection. They are direct, balanced and masqueraded in turn."""
    outside = f"198.18.{number // 256 % 64}.{number % 256}"
    return 2000 + number % 60000, f"{('10.0.1.2', '10.0.1.100', outside)[number % 3]}:{81 + number // 60000}"


def request(number):
    return "send app {} {}".format(*endpoints(number))


def reply(number):
    return "app received {1}>10.0.0.2:{0}".format(*endpoints(number))


@timed
class FlowState(CloudCase):
    def setUp(self):
        super().setUp()
        self.agents = [self.agent(index) for index in range(3)]
        self.api(
            "create-router r --gateway 203.0.113.1",
            "create-network front 10.0.0.0/24 --router r", "create-network back 10.0.1.0/24 --router r",
            "create-port app front 10.0.0.2", "create-port db back 10.0.1.2",
            "create-load-balancer web back 10.0.1.100 db", "set-firewall app 'deny in'", "set-firewall db 'deny out'",
            "bind app h0", "bind db h1", "bind r-uplink h2")

    def open_connections(self):
        """Returns the ensemble's node count in each second, and the connections that were answered per second."""
        client, total = self.agents[0], LOAD_SECONDS * CONNECTIONS_PER_SECOND
        start, began, counts = len(client.lines), time.monotonic(), []
        for first in range(0, total, BURST):
            time.sleep(max(0, began + first / CONNECTIONS_PER_SECOND - time.monotonic()))
            client.type(*map(request, range(first, first + BURST)))
            if first % CONNECTIONS_PER_SECOND == 0:
                counts.append(self.hosts[0].monitored("znode_count"))
        self.carry(client, request(total), client, reply(total))
        seconds, answers = time.monotonic() - began, set(client.lines[start:])
        lost = [number for number in range(total) if reply(number) not in answers]
        rate = (total - len(lost)) / seconds
        # One burst at a time: duplicates of all of them would overload a busy machine.
        for first in range(0, len(lost), BURST):
            self.retransmit(lost[first:first + BURST])
        return [*counts, self.hosts[0].monitored("znode_count")], rate

    def retransmit(self, numbers):
        client = self.agents[0]
        start = len(client.lines)

        def are_answered():
            answers = set(client.lines[start:])
            missing = [number for number in numbers if reply(number) not in answers]
            for number in missing:
                client.type(request(number))
            return not missing

        wait(are_answered, "a reply on every connection")

    def test_connections_add_no_nodes_and_survive_a_migration_and_restarts(self):
        agents = self.agents
        for number in range(3):
            self.carry(agents[0], request(number), agents[0], reply(number))
        counts, rate = self.open_connections()
        print(f"benchmark: {rate:.0f} connections a second for {LOAD_SECONDS} s; {min(counts)} to {max(counts)} nodes")
        self.assertLessEqual(max(counts) - counts[0], MAXIMUM_NEW_NODES, counts)
        if FULL:
            self.assertIsNone(agents[0].find("cannot store"))

        self.carry(agents[0], "send app 1500 10.0.1.100:80", agents[0], "received 10.0.1.100:80>10.0.0.2:1500")
        outside = self.carry(
            agents[0], "send app 1500 198.51.100.7:80", agents[2], r"received (203.0.113.1:\d+)>198.51.100.7:80")[1]

        def check_request(client):
            """Without flow state, it would get another NAT port."""
            self.carry(client, "send app 1500 198.51.100.7:80", agents[2], f"received {outside}>198.51.100.7:80")

        def check_replies(client):
            """Without flow state, they would be dropped."""
            self.carry(agents[1], "send db 80 10.0.0.2:1500", client, "app received 10.0.1.100:80>10.0.0.2:1500")
            self.carry(agents[2], f"send r-uplink 80 {outside}", client, "app received 198.51.100.7:80>10.0.0.2:1500")

        self.redis.kill()
        self.wait_for_status("flow-state store unavailable")
        self.start_redis()
        for agent in agents:
            agent.wait_for("(?s)cannot store flow state.*stores flow state in .* again")
        self.api("bind app h1")
        agents[1].wait_for("connections of app loaded")
        check_request(agents[1])
        check_replies(agents[1])
        # Together, so that neither can learn the connections from the other.
        for index in (1, 2):
            agents[index].process.terminate()
        for index in (1, 2):
            agents[index].process.wait(60)
        agents[1:] = [self.agent(1), self.agent(2)]
        check_replies(agents[1])
        check_request(agents[1])

        agents[2].process.terminate()
        self.carry(agents[1], "send app 1501 198.51.100.7:80", agents[1], "app: ICMP .* unreachable for 10.0.0.2:1501")


@timed
@not_in_ci
class ClusterServices(CloudCase):
    SERVICES = ("importer", "container scheduler", "flooding proxy election", "controller of VTEP switch")

    def node(self, index):
        node = self.run_on(index, "cluster-node", f"n{index}", "--session-timeout", "5")
        node.wait_for("has joined")
        return node

    def check_services(self, node, name, agents, number):
        """Each service has started on this node, and does its work."""
        start = len(agents[0].lines)
        self.wait_for_status(
            rf"importer +{name} .*\n.*scheduler +{name} .*\n.*proxy-election +{name} .*\ncontroller +switch +{name}\n")
        for service in self.SERVICES:
            node.wait_for(f"{name} starts the {service}")
        self.api(
            f"create-port p{number} front 10.0.0.1{number} --queue", f"create-container c{number}",
            f"create-vtep-zone z{number} h2")
        node.wait_for(f"imports task {number}: create Port p{number}")
        self.wait_for_status(rf"container +c{number} +h\d +RUNNING")
        self.wait_for_status(rf"VTEPs +z{number} +h2")
        agents[0].wait_for("app received 0.0.0.0:68>255.255.255.255:67", start)

    def test_each_service_fails_over_to_another_host(self):
        agents = [self.agent(index) for index in range(3)]
        self.api(
            "create-network front 10.0.0.0/24", "create-port app front 10.0.0.2", "bind app h0",
            "create-vtep-zone rack h1 h2", "create-vtep switch 192.0.2.10 rack front")
        first = self.node(0)
        self.check_services(first, "n0", agents, 1)
        kept = self.wait_for_status(r"VTEPs +rack +h\d")[0], self.wait_for_status(r"container +c1 +h\d")[0]

        second = self.node(1)
        self.wait_for_status("importer +n0 +standby: n1")
        twin = self.run_on(2, "cluster-node", "n1")
        twin.wait_for("waiting for the session of another node")
        twin.kill()
        first.kill()
        self.check_services(second, "n1", agents, 2)

        third = self.node(2)
        second.process.send_signal(signal.SIGSTOP)
        self.check_services(third, "n2", agents, 3)
        second.process.send_signal(signal.SIGCONT)
        second.wait_for("(?s)stops the importer.*has joined")
        for line in kept:
            self.assertIn(line, self.api("status"))
