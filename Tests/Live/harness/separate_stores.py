"""The certificates of a site with ZooKeeper 3.10's separate stores: each has one purpose, and each purpose a CA."""

import socket
import ssl

from harness import certificates, quorum_ports, rawclient
from harness.certificates import CA, LEAF

WAIT_SECONDS = 60
# Each has an issuer and its purposes. The last three must be refused everywhere.
CERTIFICATES = {
    "server": ("servers-ca", "serverAuth"),
    "application": ("applications-ca", "clientAuth"),
    "caller": ("callers-ca", "clientAuth"),
    "web-server": ("servers-ca", "serverAuth,clientAuth"),
    "applications-server": ("applications-ca", "serverAuth"),
    "callers-server": ("callers-ca", "serverAuth"),
}
CLIENT_STORES = {
    "ssl.keyStore": "server.pem",
    "ssl.trustStore": "servers-ca.crt",
    "ssl.server.trustStore": "applications-ca.crt",
}
MEMBER_STORES = {
    "ssl.quorum.keyStore": "server.pem",
    "ssl.quorum.trustStore": "servers-ca.crt",
    "ssl.quorum.client.keyStore": "caller.pem",
    "ssl.quorum.server.trustStore": "callers-ca.crt",
}


class Stores(certificates.Folder):
    def __init__(self, addresses=("127.0.0.1",)):
        """Every certificate is for all the addresses, so only its issuer and its purposes matter."""
        super().__init__()
        self.hosts = ",".join(["DNS:localhost", *(f"IP:{address}" for address in addresses)])
        for issuer in sorted({issuer for issuer, _ in CERTIFICATES.values()}):
            self.issue(issuer, ext=CA)
        for name, (issuer, purposes) in CERTIFICATES.items():
            self.issue_for(name, issuer, purposes)

    def issue_for(self, name, issuer, purposes):
        return self.issue(name, issuer, f"{LEAF}subjectAltName={self.hosts}\nextendedKeyUsage={purposes}\n")

    def lines(self, stores):
        """The lines of zoo.cfg. Apache would guess a type from the file's extension."""
        return [line for key, name in stores.items() for line in (f"{key}.location={self / name}", f"{key}.type=PEM")]

    def clients_admitted(self, address, names=CERTIFICATES):
        """The certificates that get a session."""
        return [name for name in names if self.gets_session(address, name)]

    def members_admitted(self, address, identity, names=CERTIFICATES):
        """The certificates that a leader's quorum port accepts for the observer with this id."""
        return [name for name in names if self.may_observe(address, identity, name)]

    def gets_session(self, address, name):
        try:
            rawclient.RawClient(address, tls=self.context(name), limit=WAIT_SECONDS).close_session()
        except (ssl.SSLError, ConnectionError):
            return False
        return True

    def may_observe(self, address, identity, name):
        try:
            with self.context(name).wrap_socket(socket.create_connection(address, WAIT_SECONDS)) as link:
                return quorum_ports.asks_for_the_tree(link, identity) == quorum_ports.LEADER_INFO
        except (ssl.SSLError, ConnectionError):
            return False
