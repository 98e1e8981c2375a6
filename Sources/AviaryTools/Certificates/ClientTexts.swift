/// The contents of the files in a client's folder, other than the certificates.
struct ClientTexts {
    let client: String
    let ensemble: String
    /// The connect string.
    let servers: String
    /// The node that the client owns if the root is closed (`--closed-root`).
    let subtree: String?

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
        # \(client), a client of \(ensemble)

        `\(client).pem` is the certificate with its private key: anyone who has this file can act as `\(client)`. `ca.pem`
        has the CA of the servers. Keep both where the client runs, and name them with their absolute paths.

        Servers: `\(servers)`

        **Java**

            zkCli.sh -client-configuration client.properties -server \(servers)

        In a program, `client.properties` goes to `new ZKClientConfig(…)`. Netty has to be in the class path.

        **Python, with kazoo**

            KazooClient("\(servers)", use_ssl=True,
                        ca="ca.pem", certfile="\(client).pem", keyfile="\(client).pem")

        **C**

            zookeeper_init_ssl("\(servers)", "ca.pem,\(client).pem,\(client).pem", …)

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

        **Identity**

        In access control lists the client is `x509:CN=\(client),O=\(ensemble)`. Nodes that it creates are open to every
        client with a certificate, unless it creates them with `auth` (`CREATOR_ALL_ACL` in Java and kazoo).
        \(ownership)
        """
    }

    private var ownership: String {
        guard let subtree else { return "" }
        return """

            It can create nodes only below `\(subtree)`. Append that to the servers as a chroot, and the program
            needs no change: `\(servers)\(subtree)`.

            """
    }
}
