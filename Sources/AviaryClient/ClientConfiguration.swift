public import AviaryWire
public import NIOCore

/// All settings of a ``ZooKeeper`` except the connect string.
public struct ClientConfiguration: Sendable {
    /// The requested session timeout. Servers clamp it to their own bounds (by default 2 and 20
    /// ticks); the result is ``ZooKeeper/negotiatedTimeout``.
    public var sessionTimeout: Duration = .seconds(10)
    /// Whether the client considers its session expired after four thirds of the timeout without a
    /// connection, as Java's client does. If false, only a server can expire the session: the
    /// client keeps reconnecting, and its session survives an outage of the whole ensemble, however
    /// long.
    public var expiresSessionLocally = true
    /// The default timeout for requests; nil means no limit. The time for which the client paces a
    /// request does not count, as long as the server answers promptly.
    public var requestTimeout: Duration?
    /// How long requests and ``ZooKeeper/waitUntilConnected(timeout:)`` wait for the first
    /// connection. After that, they fail with ``ClientError/Code/timedOut`` and report why each
    /// server failed, while the client keeps trying. Nil means no limit.
    ///
    /// The limit does not apply once this process has connected to the same servers. Requests then
    /// wait as long as the session lives, and a new session waits indefinitely.
    public var firstConnectionTimeout: Duration? = .seconds(30)
    /// Whether to accept a read-only server while no server with a quorum is reachable.
    public var allowsReadOnly = false
    /// Credentials sent on every connection, before any request.
    public var credentials: [AuthCredential] = []
    /// Authenticates with SASL DIGEST-MD5 on every connection, before any request.
    public var sasl: SASLCredential?
    /// Logs in with Kerberos on every connection, before any request. Cannot be combined with
    /// ``sasl``.
    public var kerberos: KerberosCredential?
    /// The ACL of every node that is created without one, by requests and by recipes, including their parents.
    public var defaultACL = ACL.openToAll
    #if TLS
        /// TLS settings for every connection; nil means plaintext. Requires the package trait
        /// `TLS`, which is enabled by default.
        public var tls: ClientTLS?
    #endif
    /// An existing session to resume, taken from another ``ZooKeeper``'s ``ZooKeeper/credentials``.
    public var resuming: SessionCredentials?
    /// Whether servers are tried in random order, which spreads clients across them.
    public var shufflesServers = true
    public var backoff = Backoff()
    /// The maximum number of outstanding requests.
    public var maximumOutstanding = 100_000
    /// The maximum total size of unsent requests, in bytes.
    public var maximumQueuedBytes = 64 << 20
    /// The maximum request size in bytes. Set it to the servers' `jute.maxbuffer`, because a server
    /// closes the connection on a larger request. If this limit is higher than the servers', the
    /// client rejects an oversized request only after it has lost five connections.
    public var maximumRequestBytes = 0xfffff
    /// The maximum reply size in bytes. A larger reply closes the connection, and its request is
    /// not retried.
    public var maximumFrameBytes = 64 << 20
    /// How many events a watch buffers for a slow consumer before it replaces them all with one
    /// ``WatchEvent/Kind/resync``.
    public var watchBuffer = 1024
    /// The event loop group for I/O; nil selects NIO's singleton.
    public var eventLoopGroup: (any EventLoopGroup)?
    /// A transport that replaces TCP and TLS, for simulations.
    package var transport: Transport?
    /// Whether awaited reads are retried after a transient error. Set for sessions that are
    /// replaced automatically when they expire.
    package var retriesReads = false
    /// Receives the nodes that recipes skip because of their ACLs; nil makes them an error.
    package var reportUnreadable: (@Sendable (Path) -> Void)?
    /// The servers' request size limit, as inferred by an earlier session.
    package var requestLimit = RequestLimit()

    public init() {}
}

/// The delay between connection attempts: exponential backoff with jitter, doubling after each pass
/// through the servers.
public struct Backoff: Hashable, Sendable {
    public var initial: Duration
    public var maximum: Duration

    public init(initial: Duration = .milliseconds(50), maximum: Duration = .seconds(2)) {
        self.initial = initial
        self.maximum = maximum
    }
}

/// A credential for one of the servers' authentication schemes.
public struct AuthCredential: Hashable, Sendable {
    public var scheme: String
    public var credential: [UInt8]
    /// Where a command found the login, for the error.
    package var origin: String?

    public init(scheme: String, credential: [UInt8]) {
        self.scheme = scheme
        self.credential = credential
    }

    /// A user name and password for the `digest` scheme.
    public static func digest(user: String, password: String) -> AuthCredential {
        AuthCredential(scheme: "digest", credential: Array("\(user):\(password)".utf8))
    }
}

/// A user and a password for SASL DIGEST-MD5.
public struct SASLCredential: Hashable, Sendable {
    public var user: String
    public var password: String
    /// Whether the session goes on without a login if the server has no SASL.
    package var isOptional = false
    /// Whether a new session also goes on without it if the server refuses it.
    package var isTentative = false
    /// Where a command found the login, for the error.
    package var origin: String?

    public init(user: String, password: String) {
        self.user = user
        self.password = password
    }
}

/// The id and password needed to resume a session.
public struct SessionCredentials: Hashable, Sendable {
    public var id: SessionID
    public var password: [UInt8]

    public init(id: SessionID, password: [UInt8]) {
        self.id = id
        self.password = password
    }
}
