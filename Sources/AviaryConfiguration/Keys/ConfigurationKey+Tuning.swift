/// Keys that tune components of Apache's server which Aviary either lacks or does not need to tune.
extension ConfigurationKey {
    @KeyList static var tuning: [ConfigurationKey] {
        ConfigurationKey(
            "serverCnxnFactory", .silent,
            "The class that serves clients. Apache needs Netty's for TLS.")
        ConfigurationKey(
            "nio.*", .none("Aviary chooses its threads and buffers itself"),
            "Threads and buffers for clients.")
        ConfigurationKey(
            "netty.*", .none("Aviary chooses its threads and buffers itself"),
            "Netty's threads and buffers.")
        ConfigurationKey(
            "commitProcessor.*", .none("requests do not pass from thread to thread"),
            "Threads that execute requests.")
        ConfigurationKey(
            "request_throttle_stall_time", .none("requests wait in their sockets"),
            "The request throttle's polling interval.")
        ConfigurationKey(
            "request_throttle_drop_stale", .none("requests wait in their sockets"),
            "Whether disconnected clients' requests are dropped.")
        ConfigurationKey(
            "request_throttler.shutdownTimeout", .none("requests wait in their sockets"),
            "The request throttle's shutdown timeout.")
        ConfigurationKey(
            "request_stale_latency_check", .none("requests wait in their sockets"),
            "Whether requests are dropped that waited too long.")
        ConfigurationKey(
            "request_stale_connection_check", .none("requests wait in their sockets"),
            "Whether disconnected clients' requests are dropped.")
        ConfigurationKey(
            "flushDelay", .none("Aviary fsyncs all pending transactions at once"),
            "How long transactions are batched before an fsync.")
        ConfigurationKey(
            "maxWriteQueuePollTime", .none("Aviary fsyncs all pending transactions at once"),
            "How long a batch waits for another transaction.")
        ConfigurationKey(
            "maxBatchSize", .none("Aviary fsyncs all pending transactions at once"),
            "The maximum number of transactions per fsync.")
        ConfigurationKey(
            "maxResponseCacheSize", .none("responses are not cached"),
            "How many responses are cached.")
        ConfigurationKey(
            "maxGetChildrenResponseCacheSize", .none("the memory limit sizes this cache"),
            "How many lists of children are cached.")
        ConfigurationKey(
            "intBufferStartingSizeBytes", .none("Aviary chooses its buffers itself"),
            "The initial size of a buffer.")
        ConfigurationKey(
            "watchManagerName", .none("Aviary has one way to keep watches"),
            "The class that keeps watches.")
        ConfigurationKey(
            "watcherCleanThreadsNum", .none("watches go with their connection"),
            "Threads that remove disconnected clients' watches.")
        ConfigurationKey(
            "watcherCleanThreshold", .none("watches go with their connection"),
            "How many disconnected clients trigger watch cleanup.")
        ConfigurationKey(
            "watcherCleanIntervalInSeconds", .none("watches go with their connection"),
            "The interval between watch cleanups.")
        ConfigurationKey(
            "maxInProcessingDeadWatchers", .none("watches go with their connection"),
            "How many disconnected clients may await watch cleanup.")
        ConfigurationKey(
            "bitHashCacheSize", .none("Aviary has one way to keep watches"),
            "The cache size of `WatchManagerOptimized`.")
        ConfigurationKey(
            "quorum.cnxn.threads.size", .none("Aviary chooses its threads itself"),
            "Threads that connect members.")
        ConfigurationKey(
            "multiAddress.reachabilityCheckEnabled", .none("all addresses are tried"),
            "Whether addresses are tried before they are used.", default: "true")
        ConfigurationKey(
            "multiAddress.reachabilityCheckTimeoutMs", .none("all addresses are tried"),
            "The timeout for trying an address.")
        ConfigurationKey(
            "leader.nodelay", .none("small packets never wait", unless: "true"),
            "Whether a leader sets TCP_NODELAY.", default: "true")
        ConfigurationKey(
            "follower.nodelay", .none("small packets never wait", unless: "true"),
            "Whether a follower sets TCP_NODELAY.", default: "true")
        ConfigurationKey(
            "leader.closeSocketAsync", .none("closing a socket never waits"),
            "Whether a leader closes sockets asynchronously.")
        ConfigurationKey(
            "learner.closeSocketAsync", .none("closing a socket never waits"),
            "Whether a follower closes sockets asynchronously.")
        ConfigurationKey(
            "learner.asyncSending", .none("sending never waits"),
            "Whether a follower sends asynchronously.")
        ConfigurationKey(
            "leader.ackLoggingFrequency", .none("every acknowledgement is measured"),
            "How often the delay of an acknowledgement is measured.")
        ConfigurationKey(
            "follower.skipLearnerRequestToNextProcessor",
            .none("requests do not pass from thread to thread"),
            "A shortcut in a follower's request pipeline."
        )
        ConfigurationKey(
            "forward_learner_requests_to_commit_processor_disabled",
            .none("requests do not pass from thread to thread"),
            "A shortcut in a leader's request pipeline.")
        ConfigurationKey(
            "messageTracker.*", .none("messages between members are not kept"),
            "Whether the last messages between members are kept for the log, and how many.")
        ConfigurationKey(
            "pathStats.*", .none("requests are not counted by path"),
            "Statistics of paths that are used often.")
        ConfigurationKey(
            "jvm.pause.*", .none("there is no JVM that could pause"),
            "Warnings about JVM pauses.")
        ConfigurationKey(
            "jmx.*", .none("there is no JVM"), "What JMX shows.")
    }
}
