/// The `zoo.cfg` of a new ensemble's server.
struct ServerTexts {
    let server: SecuredServer
    let all: [SecuredServer]
    let ensemble: String
    /// The superuser's name and the hash of the password.
    let superDigest: String
    /// Where the server's folder will be, with a slash at the end; empty: paths are relative.
    let place: String

    var isMember: Bool { all.count > 1 }

    var configuration: String {
        let who =
            isMember ? "Server \(server.id) of the ensemble \(ensemble)" : "The server \(ensemble)"
        return """
            # \(who), for Aviary, and for Apache ZooKeeper 3.8 and 3.9.
            \(advice)
            dataDir=\(place)data
            tickTime=2000

            # Clients connect with TLS and a certificate that clients-ca.pem has issued.
            secureClientPort=\(server.securePort)
            \(secureAddress)ssl.keyStore.location=\(place)server.pem
            ssl.trustStore.location=\(place)clients-ca.pem
            ssl.enabledProtocols=TLSv1.3,TLSv1.2

            # Without TLS only on this machine, and only for health checks: echo ruok | nc 127.0.0.1 \
            \(server.plainPort)
            clientPort=\(server.plainPort)
            clientPortAddress=127.0.0.1
            # The read-only four letter words that aviary doctor uses. dump lists the paths of ephemeral nodes.
            4lw.commands.whitelist=srvr,ruok,mntr,conf,cons,dirs,dump,hash

            # Clients are who their certificates say. The administrator bypasses all checks.
            enforce.auth.enabled=true
            enforce.auth.schemes=x509
            X509AuthenticationProvider.superUser=CN=\(SecuredEnsemble.administrator),O=\(ensemble)
            \(isMember ? members : "")
            # For this machine only: pages for the browser, metrics and health checks. Log in as \(SuperPassword.user) with the
            # password in \(SuperPassword.file).
            \(adminAddress)
            DigestAuthenticationProvider.superDigest=\(superDigest)

            # For Apache, which would otherwise give copies of all data to everybody on this machine. With Aviary alone,
            # take the last two lines out: administrators can then copy and restore the tree.
            serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory
            admin.snapshot.enabled=false
            admin.restore.enabled=false

            """
    }

    /// The usual port is not named: a server starts without its pages if that is taken.
    private var adminAddress: String {
        let port = server.portOffset == 0 ? "" : "\nadmin.serverPort=\(server.adminPort)"
        return "admin.serverAddress=127.0.0.1" + port
    }

    private var advice: String {
        if !place.isEmpty { return "" }
        return """
            # Aviary looks for the files below in its working directory, then beside this file. Apache looks in its
            # working directory only: start it in this one.

            """
    }

    /// One that nobody else can reach need not be seen.
    private var secureAddress: String {
        server.isLocal ? "secureClientPortAddress=\(server.host)\n" : ""
    }

    private var members: String {
        """

        # Members call each other with TLS and certificates that members-ca.pem has issued.
        initLimit=10
        syncLimit=5
        \(all.map(\.line).joined(separator: "\n"))
        sslQuorum=true
        ssl.quorum.keyStore.location=\(place)member.pem
        ssl.quorum.trustStore.location=\(place)members-ca.pem

        # The administrator can change the members with aviary ensemble.
        reconfigEnabled=true
        standaloneEnabled=false

        """
    }
}

/// The way of an ensemble without TLS to one with it, while it serves.
struct RestartTexts {
    let ensemble: String
    /// Where on each server the certificates will be, with a slash at the end.
    let place: String
    let isMember: Bool
    let securePort: Int

    var manual: String {
        """
        # \(ensemble): from plain to TLS without a stop

        \(files)

        Each step adds lines to the `zoo.cfg` of every server. Restart one server after the other, the leader last, and
        go on when `aviary status` says that it serves. Go to the next step when all servers have made the one before.

        ## Step 1: every server can speak TLS

        ```properties
        \(first)
        ```

        Now clients can move to port \(securePort), each with its folder in `clients/`.

        \(isMember ? second : "")## Step \(isMember ? 3 : 2): nobody speaks plain

        When no client uses the old port any more (`ss -tn sport = :2181` lists them on each server):

        ```properties
        \(last)
        ```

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
            ssl.enabledProtocols=TLSv1.3,TLSv1.2
            serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory
            """
        guard isMember else { return clients }
        return clients + "\n" + """
            portUnification=true
            ssl.quorum.keyStore.location=\(place)member.pem
            ssl.quorum.trustStore.location=\(place)members-ca.pem
            """
    }

    private var second: String {
        """
        ## Step 2: members call each other with TLS

        ```properties
        sslQuorum=true
        ```


        """
    }

    private var last: String {
        "clientPortAddress=127.0.0.1" + (isMember ? "\nportUnification=false" : "")
    }
}
