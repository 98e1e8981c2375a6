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
            "The same for Netty.")
        ConfigurationKey(
            "commitProcessor.*", .none("requests do not pass from thread to thread"),
            "Threads that carry requests out.")
        ConfigurationKey(
            "request_throttle_stall_time", .none("requests wait in their sockets"),
            "How often the throttle looks again.")
        ConfigurationKey(
            "request_throttle_drop_stale", .none("requests wait in their sockets"),
            "Whether requests of clients that are gone are dropped.")
        ConfigurationKey(
            "request_throttler.shutdownTimeout", .none("requests wait in their sockets"),
            "How long the throttle may take to end.")
        ConfigurationKey(
            "request_stale_latency_check", .none("requests wait in their sockets"),
            "Whether requests are dropped that waited too long.")
        ConfigurationKey(
            "request_stale_connection_check", .none("requests wait in their sockets"),
            "Whether requests of clients that are gone are dropped.")
        ConfigurationKey(
            "flushDelay", .none("Aviary fsyncs all pending transactions at once"),
            "How long the log waits for more before an fsync.")
        ConfigurationKey(
            "maxWriteQueuePollTime", .none("Aviary fsyncs all pending transactions at once"),
            "How long it waits for the next.")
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
            "The size of a first buffer.")
        ConfigurationKey(
            "watchManagerName", .none("Aviary has one way to keep watches"),
            "The class that keeps watches.")
        ConfigurationKey(
            "watcherCleanThreadsNum", .none("watches go with their connection"),
            "Threads that remove watches of clients that are gone.")
        ConfigurationKey(
            "watcherCleanThreshold", .none("watches go with their connection"),
            "How many such clients they wait for.")
        ConfigurationKey(
            "watcherCleanIntervalInSeconds", .none("watches go with their connection"),
            "How long they wait.")
        ConfigurationKey(
            "maxInProcessingDeadWatchers", .none("watches go with their connection"),
            "How many such clients there may be.")
        ConfigurationKey(
            "bitHashCacheSize", .none("Aviary has one way to keep watches"),
            "A cache of the other class of watches.")
        ConfigurationKey(
            "quorum.cnxn.threads.size", .none("Aviary chooses its threads itself"),
            "Threads that connect members.")
        ConfigurationKey(
            "multiAddress.reachabilityCheckEnabled", .none("all addresses are tried"),
            "Whether addresses are tried before they are used.", default: "true")
        ConfigurationKey(
            "multiAddress.reachabilityCheckTimeoutMs", .none("all addresses are tried"),
            "How long that may take.")
        ConfigurationKey(
            "leader.nodelay", .none("small packets never wait", unless: "true"),
            "Whether a leader sets TCP_NODELAY.", default: "true")
        ConfigurationKey(
            "follower.nodelay", .none("small packets never wait", unless: "true"),
            "Whether a follower does.", default: "true")
        ConfigurationKey(
            "leader.closeSocketAsync", .none("closing a socket never waits"),
            "Whether a leader closes sockets in a thread of their own.")
        ConfigurationKey(
            "learner.closeSocketAsync", .none("closing a socket never waits"),
            "Whether a follower does.")
        ConfigurationKey(
            "learner.asyncSending", .none("sending never waits"),
            "Whether a follower sends in a thread of its own.")
        ConfigurationKey(
            "leader.ackLoggingFrequency", .none("every acknowledgement is measured"),
            "How often the delay of an acknowledgement is measured.")
        ConfigurationKey(
            "follower.skipLearnerRequestToNextProcessor",
            .none("requests do not pass from thread to thread"), "A path of requests in a follower."
        )
        ConfigurationKey(
            "forward_learner_requests_to_commit_processor_disabled",
            .none("requests do not pass from thread to thread"), "A path of requests in a leader.")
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
