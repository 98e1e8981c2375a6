import AviaryCore

/// Client connections and their limits.
extension ConfigurationKey {
    @KeyList static var clients: [ConfigurationKey] {
        ConfigurationKey(
            "clientPort", .number(\.clientPort, in: Setting.port, of: "a port"),
            "The port for clients, unless the `server.N` line specifies it.", default: "required",
            example: "2181", note: "0: the system chooses one.")
        ConfigurationKey(
            "clientPortAddress", .optionalText(\.clientPortAddress),
            "The address that `clientPort` binds. A specific address in `server.N` overrides a wildcard here.",
            default: "all addresses", example: "127.0.0.1")
        ConfigurationKey(
            "listenOnIPv4Only", .boolean(\.listensOnIPv4Only),
            "Whether the server listens only on IPv4. Otherwise `0.0.0.0` includes IPv6, as in Java.",
            note: "Aviary's own key.")
        ConfigurationKey(
            "clientSocket", .optionalText(\.clientSocket),
            "The path of a Unix socket for clients on the same machine.",
            example: "/run/aviary/client.sock", note: "Aviary's own key.")
        ConfigurationKey(
            "clientPortListenBacklog",
            .number(\.clientPortListenBacklog, in: Setting.naturalOrMinusOne, of: "connections"),
            "The listen backlog; -1: 8192.",
            example: "128")
        ConfigurationKey(
            "clientEventLoops", .number(\.clientEventLoops, in: 0...64, of: "threads"),
            "The threads that serve clients, at most 64; 0: one fewer than the usable processors, from 1 to 4.",
            example: "8", note: "Aviary's own key.")
        ConfigurationKey(
            "4lw.commands.whitelist", .whitelist,
            "The four letter words that are answered, comma-separated; `*`: all.",
            default: "`srvr`",
            example: "ruok, mntr",
            note:
                "`srvr` is always answered. Without this key, `aviary doctor` can also examine the server over loopback."
        )
        ConfigurationKey(
            "tickTime",
            .number(\.core.tickTimeMilliseconds, in: Setting.tickTime, of: "milliseconds"),
            "The unit of time for session timeouts, `initLimit` and `syncLimit`.")
        ConfigurationKey(
            "minSessionTimeout",
            .number(
                \.core.minimumSessionTimeoutMilliseconds, in: Setting.naturalOrMinusOne,
                of: "milliseconds"),
            "The shortest session timeout that a client gets.", default: "2 × `tickTime`",
            example: "6000")
        ConfigurationKey(
            "maxSessionTimeout",
            .number(
                \.core.maximumSessionTimeoutMilliseconds, in: Setting.naturalOrMinusOne,
                of: "milliseconds"),
            "The longest session timeout that a client gets.", default: "20 × `tickTime`",
            example: "60000")
        ConfigurationKey(
            "localSessionsEnabled", .boolean(\.core.localSessions),
            "Whether new sessions are local: known only to their own server.")
        ConfigurationKey(
            "localSessionsUpgradingEnabled", .boolean(\.core.localSessionsUpgrading),
            "Whether a local session becomes global when it creates an ephemeral node. Otherwise the create fails."
        )
        ConfigurationKey(
            "readonlymode.enabled", .boolean(\.core.readOnlyMode),
            "Whether a member without a quorum serves read-only clients.")
        ConfigurationKey(
            "keeperExtensions", .boolean(\.core.keeperExtensions),
            "Whether this server supports ClickHouse Keeper's extra requests. An ensemble announces "
                + "them only if every member does.", note: "Aviary's own key.")
        ConfigurationKey(
            "clientTcpKeepAlive", .none("keep-alive is always on for clients", unless: "true"),
            "Whether client connections use TCP keep-alive.", default: "false")
    }

    @KeyList static var limits: [ConfigurationKey] {
        ConfigurationKey(
            "tenant.*", .family,
            "A [tenant](tenants.md) and its limits.", example: "/app",
            note: "Aviary's own keys."
        ).with(wildcard: "NAME.FIELD", example: "app.path")
        ConfigurationKey(
            "maxClientCnxns", .limit(\.core.maxClientCnxns, of: "connections"),
            "How many connections one client address may have; 0: no limit.")
        ConfigurationKey(
            "maxCnxns", .limit(\.core.maxCnxns, of: "connections"),
            "The maximum number of client connections; 0: as many as the system allows.",
            example: "1000")
        ConfigurationKey(
            "multiRead.maxOps", .limit(\.core.maximumMultiReadOperations, of: "operations"),
            "How many reads one `multiRead` may contain; 0: no limit.", example: "1000",
            note: "Apache's default is 1000.")
        ConfigurationKey(
            "multiRead.maxResponseBytes",
            .number(\.core.maximumMultiReadDataBytes, in: -1...Int.max, of: "bytes"),
            "How much data one `multiRead` may return; 0: [as memory allows](applications.md#large-reads).",
            example: "67108864", note: "Apache's default is 64 MiB.")
        ConfigurationKey(
            "globalOutstandingLimit", .number(\.core.globalOutstandingLimit, of: "requests"),
            "Above this many requests in progress, the server stops reading from clients that await a reply."
        )
        ConfigurationKey(
            "request_throttle_max_requests",
            .number(\.core.requestThrottleMaxRequests, of: "requests"),
            "At this many requests in progress, the server stops reading from all clients; 0: no limit.",
            example: "20000")
        ConfigurationKey(
            "throttled_op_wait_time",
            .number(\.core.throttledOpWaitMilliseconds, of: "milliseconds"),
            "A request that was throttled for longer than this is refused; 0: off.",
            example: "10000")
        ConfigurationKey(
            "largeRequestThreshold", .limit(\.core.largeRequestThresholdBytes, of: "bytes"),
            "Writes above this size count towards `largeRequestMaxBytes`; 0: off.",
            example: "100000")
        ConfigurationKey(
            "largeRequestMaxBytes",
            .number(\.core.largeRequestMaximumBytes, in: Setting.positive, of: "bytes"),
            "The maximum total size of large writes in progress. A client that exceeds it is disconnected."
        )
        ConfigurationKey(
            "nio.sessionlessCnxnTimeout",
            .number(
                \.core.sessionlessTimeoutMilliseconds, in: Setting.positive, of: "milliseconds"),
            "The timeout for a new connection's session handshake.")
        ConfigurationKey(
            "connection_throttle_tokens", .number(\.core.connectionThrottle.tokens, of: "tokens"),
            "The size of the token bucket that throttles session handshakes; 0: no throttle.",
            example: "200")
        ConfigurationKey(
            "connection_throttle_fill_time",
            .number(\.core.connectionThrottle.fillTimeMilliseconds, of: "milliseconds"),
            "How often tokens are added.")
        ConfigurationKey(
            "connection_throttle_fill_count",
            .number(\.core.connectionThrottle.fillCount, of: "tokens"),
            "How many tokens are added each time.")
        ConfigurationKey(
            "connection_throttle_freeze_time",
            .number(
                \.core.connectionThrottle.freezeTimeMilliseconds, in: Setting.naturalOrMinusOne,
                of: "milliseconds"),
            "How often the throttle adjusts its probability of refusing a handshake; -1: it refuses only when tokens run out.",
            example: "100")
        ConfigurationKey(
            "connection_throttle_drop_increase", .fraction(\.core.connectionThrottle.dropIncrease),
            "How much the refusal probability rises when tokens run out.")
        ConfigurationKey(
            "connection_throttle_drop_decrease", .fraction(\.core.connectionThrottle.dropDecrease),
            "How much the refusal probability falls in one adjustment.")
        ConfigurationKey(
            "connection_throttle_decrease_ratio",
            .fraction(\.core.connectionThrottle.decreaseRatio),
            "The refusal probability falls while at most this fraction of the tokens is in use.",
            example: "0.1")
        ConfigurationKey(
            "connection_throttle_weight_enabled",
            .boolean(\.core.connectionThrottle.isWeighted),
            "Whether handshakes take different numbers of tokens.")
        ConfigurationKey(
            "connection_throttle_global_session_weight",
            .number(\.core.connectionThrottle.globalSessionWeight, of: "tokens"),
            "Tokens for a new session.")
        ConfigurationKey(
            "connection_throttle_renew_session_weight",
            .number(\.core.connectionThrottle.renewSessionWeight, of: "tokens"),
            "Tokens for a client that reconnects with its session.")
        ConfigurationKey(
            "connection_throttle_local_session_weight",
            .number(\.core.connectionThrottle.localSessionWeight, of: "tokens"),
            "Tokens for a new local session.")
    }
}
