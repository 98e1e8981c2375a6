/// Instructions for migrating a running ensemble to TLS by rolling restarts.
struct RestartTexts {
    let ensemble: String
    /// Where on each server the certificates will be, with a slash at the end.
    let place: String
    let isMember: Bool
    let securePort: Int
    let plainPort: Int
    /// Nil if no member line names a client port.
    let portMove: ClientPortMove?

    static let file = "RESTARTS.md"

    var manual: String {
        """
        # \(ensemble): from plaintext to TLS without downtime

        \(files)

        Each step changes the `zoo.cfg` of every server, and ends with a restart. If a file already has one of the keys,
        replace that line. Restart one server after the other, the leader last, and continue when `aviary status` says that
        it serves. Go to the next step when all servers have completed the previous one.

        ## Step 1: every server can speak TLS

        \(portMove?.text ?? "")Add the TLS settings:

        ```properties
        \(first)
        ```

        Restart the servers. Now clients can move to port \(securePort), each with its folder in `clients/`.

        \(isMember ? second : "")## Step \(isMember ? 3 : 2): turn plaintext off

        When no client uses the old port any more (`ss -tn sport = :\(plainPort)` lists them on each server), set:

        ```properties
        clientPortAddress=127.0.0.1
        ```

        \(isMember ? "Delete the line `portUnification=true`. " : "")Restart the servers.

        """
    }

    private var files: String {
        isMember
            ? "Copy the files of each server's folder to `\(place)` on that server. They must belong to its user."
            : "Copy the files of the server's folder to `\(place)`. They must belong to the server's user."
    }

    private var first: String {
        let clients = """
            authProvider.x509=org.apache.zookeeper.server.auth.X509AuthenticationProvider
            X509AuthenticationProvider.superUser=CN=\(SecuredEnsemble.administrator),O=\(ensemble)
            secureClientPort=\(securePort)
            ssl.keyStore.location=\(place)server.pem
            ssl.trustStore.location=\(place)clients-ca.pem
            ssl.crlFile=\(place)clients-crl.pem
            ssl.enabledProtocols=TLSv1.3,TLSv1.2
            serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory
            """
        guard isMember else { return clients }
        return clients + "\n" + """
            portUnification=true
            ssl.quorum.keyStore.location=\(place)member.pem
            ssl.quorum.trustStore.location=\(place)members-ca.pem
            ssl.quorum.crlFile=\(place)members-crl.pem
            """
    }

    private var second: String {
        """
        ## Step 2: members connect to each other with TLS

        ```properties
        sslQuorum=true
        ```

        Restart the servers.


        """
    }
}
