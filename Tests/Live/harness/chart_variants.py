"""The ensembles on which the chart's long tests run: three pods, five, TLS on all ports, and Kerberos."""

import os
import unittest.mock

from harness import control_plane, marks, realm
from harness.chart import ChartCase
from harness.private_network import ADDRESS

MAXIMUM_PODS = 7


@marks.only_in_full
@marks.only_aviary
@control_plane.needs_kubernetes
class Plain(ChartCase):
    controllers = control_plane.MORE_CONTROLLERS
    count = 3

    def setUp(self) -> None:
        super().setUp()
        self.fix_superuser()
        self.values["replicaCount"] = self.count

    def install(self, **values: object) -> None:
        self.upgrade("--wait", **values)  # type: ignore[arg-type]
        self.start_workload()
        self.start_audit()


class Five(Plain):
    count = 5


@marks.needs_openssl
class Encrypted(Plain):
    def setUp(self) -> None:
        super().setUp()
        self.encrypt()


@realm.needs_kdc
class Kerberized(Plain):
    def setUp(self) -> None:
        super().setUp()
        with unittest.mock.patch.dict(os.environ):
            kdc = realm.Realm(address=ADDRESS)
            self.addCleanup(kdc.stop)
            keytab = kdc.directory / "members.keytab"
            for ordinal in range(MAXIMUM_PODS):
                principal = f"zookeeper/{self.name}-{ordinal}.{self.name}-headless.{self.namespace}.svc.cluster.local"
                kdc.administer(principal, "addprinc", "-randkey")
                kdc.administer(principal, "ktadd", "-k", keytab)
        jaas = "".join(kdc.section(name, "zookeeper/_HOST", "/secrets/kerberos/keytab")
                       for name in ("Server", "QuorumServer", "QuorumLearner"))
        self.secret("kerberos", {"keytab": keytab.read_bytes(), "jaas.conf": jaas.encode()})
        self.kubelet.call("POST", "configmaps", {
            "metadata": {"name": "krb5"}, "data": {"krb5.conf": kdc.configuration_text()}})
        self.values |= {"kerberos": {"existingSecret": "kerberos", "existingConfigMap": "krb5"}, "config": {
            "java.security.auth.login.config": "/secrets/kerberos/jaas.conf",
            "authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
            "quorum.auth.enableSasl": True, "quorum.auth.learnerRequireSasl": True,
            "quorum.auth.serverRequireSasl": True, "quorum.auth.kerberos.servicePrincipal": "zookeeper/_HOST"}}
