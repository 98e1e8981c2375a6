/// The `zoo.cfg` of a new ensemble's server.
struct ServerTexts {
    let server: SecuredServer
    let all: [SecuredServer]
    let ensemble: String
    /// The superuser's name and the hash of the password.
    let superDigest: String
    let layout: ServerLayout
    /// The applications' nodes with their owners, as in `/app:CN=app,O=orders`; nil if the root
    /// stays open.
    let subtrees: [String]?
    let isIsolated: Bool
    /// The metrics port for a remote Prometheus. It applies to the first server on each machine;
    /// further servers add their port offset.
    let metricsPort: Int?

    static let secretFile = "session-secret"

    var isMember: Bool { all.count > 1 }
    private var place: String { layout.place }

    static func heading(
        of server: SecuredServer, in ensemble: String, isMember: Bool, isForApache: Bool
    ) -> String {
        let who =
            isMember ? "Server \(server.id) of the ensemble \(ensemble)" : "The server \(ensemble)"
        return "# \(who), for Aviary\(isForApache ? ", and for Apache ZooKeeper 3.8 and 3.9" : "")."
    }

    var configuration: String {
        """
        \(Self.heading(of: server, in: ensemble, isMember: isMember, isForApache: !isIsolated))
        \(advice)
        dataDir=\(layout.dataDirectory ?? place + "data")
        \(layout.logDirectory.map { "dataLogDir=\($0)\n" } ?? "")tickTime=2000

        # Clients connect with TLS and a certificate that clients-ca.pem has issued.
        secureClientPort=\(server.securePort)
        \(secureAddress)ssl.keyStore.location=\(place)server.pem
        ssl.trustStore.location=\(place)clients-ca.pem
        ssl.crlFile=\(place)clients-crl.pem
        ssl.enabledProtocols=TLSv1.3,TLSv1.2

        # Without TLS only on this machine, and only for health checks: echo ruok | nc 127.0.0.1 \
        \(server.plainPort)
        clientPort=\(server.plainPort)
        clientPortAddress=127.0.0.1
        \(whitelist)

        # Clients are who their certificates say. The administrator bypasses all checks.
        enforce.auth.enabled=true
        enforce.auth.schemes=x509
        X509AuthenticationProvider.superUser=CN=\(SecuredEnsemble.administrator),O=\(ensemble)
        \(initialTree)\(isolation)\(isMember ? members : "")\(metrics)
        # For this machine only: the web console, metrics and health checks. Log in as \(SuperPassword.user) with the
        # password in \(SuperPassword.file).
        \(adminAddress)
        DigestAuthenticationProvider.superDigest=\(superDigest)

        # The administrator's certificate may download a copy of all data, with aviary backup.
        networkBackup.enabled=true

        # Apache needs this key for secureClientPort. Aviary ignores it.
        serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory
        \(isIsolated ? "" : Self.snapshotCommandsOff)
        """
    }

    private static let snapshotCommandsOff = """

        # For Apache, which would otherwise give copies of all data to everybody on this machine. With Aviary alone,
        # take these two lines out: administrators can then copy and restore the tree.
        admin.snapshot.enabled=false
        admin.restore.enabled=false

        """

    /// The admin server's settings. The default port is omitted, because a port conflict fails
    /// startup only if the port is set explicitly. Otherwise the server runs without its admin
    /// server.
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

    /// A server on a loopback address listens only there.
    private var secureAddress: String {
        server.isLocal ? "secureClientPortAddress=\(server.host)\n" : ""
    }

    private var initialTree: String {
        guard let subtrees else { return "" }
        let owned =
            subtrees.isEmpty ? "" : "initialTree.subtrees=\(subtrees.joined(separator: ";"))\n"
        return """

            # At the first start: only the administrator may change /, and each application gets a node of its own.
            initialTree.closeRoot=true
            \(owned)
            """
    }

    private var whitelist: String {
        guard isIsolated else {
            return """
                # The read-only four letter words that aviary doctor uses.
                4lw.commands.whitelist=srvr,ruok,mntr,conf,cons,dirs,hash,load
                """
        }
        return """
            # Every client may send these four letter words.
            # hash is left out, because its digests could confirm a guessed value.
            4lw.commands.whitelist=srvr,ruok,mntr,conf,cons,dirs,load
            """
    }

    private var isolation: String {
        guard isIsolated else { return "" }
        return """

            # A node that is created with the default ACL gets its parent's, and nobody can compute another's session
            # password. All members need the same secret. Apache ignores these keys, so it cannot be a member.
            acl.inherit=/
            sessionSecret.file=\(place)\(Self.secretFile)
            sessionSecret.step=require

            # A write beyond a hard quota fails, so that one application cannot fill the tree for the others.
            enforceQuota=true

            """
    }

    private var metrics: String {
        guard let metricsPort else { return "" }
        return """

            # /metrics for Prometheus, on all addresses and without TLS or a login.
            metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider
            metricsProvider.httpPort=\(metricsPort + server.portOffset - all[0].portOffset)

            """
    }

    private var members: String {
        """

        # Members connect to each other with TLS and certificates that members-ca.pem has issued.
        initLimit=10
        syncLimit=5
        \(all.map(\.line).joined(separator: "\n"))
        sslQuorum=true
        ssl.quorum.keyStore.location=\(place)member.pem
        ssl.quorum.trustStore.location=\(place)members-ca.pem
        ssl.quorum.crlFile=\(place)members-crl.pem

        # A new ensemble starts only when all voters run, so that members with new disks never bootstrap a second one.
        foundWithAllVoters=true

        # The administrator can change the members with aviary ensemble.
        reconfigEnabled=true
        standaloneEnabled=false

        """
    }
}
