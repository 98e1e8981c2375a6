import ArgumentParser

package struct CertificatesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "certificates",
        abstract: "Check and renew the certificates of an encrypted ensemble.",
        discussion: """
            Examples:
              aviary certificates check /etc/zookeeper/conf/zoo.cfg
                  Say what is right with its certificates, and what is not.
              aviary certificates renew orders
                  Replace what ends soon in a directory made by aviary init.
            """,
        subcommands: [CheckCertificatesCommand.self, RenewCommand.self])
}
