/// The contents of the files in a client's folder, other than the certificates.
struct ClientTexts {
    let subject: ClientSubject
    /// The connect string.
    let servers: String
    let access: ClientAccess

    private var client: String { subject.client }
    private var subtree: String? { access.subtree(of: client) }
    /// The connect string for programs. Aviary's tools read the one without a chroot from `properties`.
    private var chrooted: String { servers + (subtree ?? "") }

    /// Settings for clients in Java.
    var properties: String {
        """
        # For clients in Java: new ZKClientConfig("client.properties"), or
        #   zkCli.sh -client-configuration client.properties -server \(servers)
        # Start them in this directory, or write the files' absolute paths.
        zookeeper.client.secure=true
        zookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty
        zookeeper.ssl.keyStore.location=\(client).pem
        zookeeper.ssl.trustStore.location=ca.pem
        zookeeper.ssl.enabledProtocols=TLSv1.3,TLSv1.2

        """
    }

    var manual: String {
        """
        # \(client), a client of \(subject.ensemble)

        `\(client).pem` is the certificate with its private key: anyone who has this file can act as `\(client)`. `ca.pem`
        has the CA of the servers. Keep both where the client runs, and name them with their absolute paths.

        Servers: `\(chrooted)`

        **Java**

            zkCli.sh -client-configuration client.properties -server \(chrooted)

        In a program, `client.properties` goes to `new ZKClientConfig(…)`. Netty has to be in the class path.

        **Python, with kazoo**

            KazooClient("\(chrooted)", use_ssl=True,
                        ca="ca.pem", certfile="\(client).pem", keyfile="\(client).pem")

        **Swift**

            var configuration = ClientConfiguration()
            configuration.tls = ClientTLS(authorities: .file("ca.pem"), identity: .file("\(client).pem"))
            try await ZooKeeper.withSession("\(chrooted)", configuration: configuration) { zk in
                print(try await zk.getChildren("/"))
            }

        If your manifest lists traits for Aviary, add `TLS` to them.

        **C**

            zookeeper_init_ssl("\(chrooted)", "ca.pem,\(client).pem,\(client).pem", …)

        The library has to be built with OpenSSL, which Debian's is not. With its shell: `cli_mt -s ca.pem,\(client).pem,\(client).pem -h …`

        **Go**

            pair, _ := tls.LoadX509KeyPair("\(client).pem", "\(client).pem")
            pem, _ := os.ReadFile("ca.pem")
            roots := x509.NewCertPool()
            roots.AppendCertsFromPEM(pem)
            config := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots}
            zk.Connect(servers, 10*time.Second, zk.WithDialer(
                func(network, address string, timeout time.Duration) (net.Conn, error) {
                    return tls.DialWithDialer(&net.Dialer{Timeout: timeout}, network, address, config)
                }))

        **A client without TLS**

        \(ClientTunnel(client: client, servers: servers).manual)

        **Identity**

        In access control lists the client is `x509:\(subject)`. \(protection)
        \(ownership)\(sessions)
        """
    }

    private var protection: String {
        guard access.inherits(for: client) else {
            return """
                Nodes that it creates are open to every
                client with a certificate, unless it creates them with `auth` (`CREATOR_ALL_ACL` in Java and kazoo).
                """
        }
        let consequence =
            subtree == nil
            ? "Below a closed root, a new top-level node is private to its creator instead."
            : "Its nodes are therefore closed to other applications, unless it gives them another ACL."
        return """
            A node that it creates with the default ACL
            gets its parent's ACL. \(consequence)
            """
    }

    private var ownership: String {
        guard let subtree else { return "" }
        return """

            It can create nodes only below `\(subtree)`, so the connect strings above have that node as their chroot. In a
            client without chroots, such as Go's, and with `aviary`'s `--client-dir`, begin each path with it instead.

            """
    }

    private var sessions: String {
        access.protectsSessions ? "\nNo other client can resume or close its sessions.\n" : ""
    }
}
