import ArgumentParser

package struct CertificatesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "certificates",
        abstract: "Check, list, renew and revoke TLS certificates, and rotate their CAs.",
        discussion: """
            Examples:
              aviary certificates check /etc/zookeeper/conf/zoo.cfg
                  Find mistakes in its keys and certificates.
              aviary certificates list orders
                  What is issued and revoked, and what the servers have loaded.
              aviary certificates renew orders
                  Replace the certificates that expire soon, in a directory made by aviary init.
              aviary certificates revoke orders app
                  Lock a client out, and close its connections.
              aviary certificates rotate-ca orders add
                  Begin to replace the CAs.
              aviary init orders --servers zk4.example --clients jobs
                  Issue certificates for one more server and client.
            """,
        subcommands: [
            CheckCertificatesCommand.self, ListCertificatesCommand.self, RenewCommand.self,
            RevokeCommand.self,
            RotateCACommand.self,
        ])
}
