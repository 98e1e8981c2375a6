/// A version of Apache's server.
struct ApacheRelease {
    /// The prefixes of keys, by the release that introduced them.
    private static let additions: [(release: [Int], keys: [String])] = [
        ([3, 5, 6], ["snapshot.trust.empty", "electionPortBindRetry"]),
        ([3, 5, 7], ["client.portUnification"]),
        ([3, 5, 9], ["sessionRequireClientSASLAuth"]),
        (
            [3, 6],
            [
                "snapSizeLimitInKb", "txnLogSizeLimitInKb", "snapshot.compression.",
                "db.autocreate", "clientPortListenBacklog", "maxCnxns", "request_throttle",
                "largeRequest", "connection_throttle", "znode.container.maxNeverUsed",
                "multiAddress.", "observerMasterPort", "quorumCnxnTimeoutMs", "fastleader.",
                "connectToLearnerMasterLimit", "leaderConnectDelay", "commitLogCount",
                "leader.maxConcurrent", "ensembleAuthName", "netty.server.outstandingHandshake",
                "admin.portUnification", "metricsProvider.", "audit.",
            ]
        ),
        ([3, 6, 3], ["admin.forceHttps"]),
        (
            [3, 7],
            [
                "throttled_op_wait_time", "enforceQuota", "DigestAuthenticationProvider.enabled",
                "DigestAuthenticationProvider.digestAlg", "enforce.auth.",
                "kerberos.canonicalizeHostNames",
            ]
        ),
        (
            [3, 8],
            [
                "ssl.keyStore.passwordPath", "ssl.trustStore.passwordPath",
                "ssl.quorum.keyStore.passwordPath", "ssl.quorum.trustStore.passwordPath",
                "metricsProvider.httpHost",
            ]
        ),
        (
            [3, 9],
            ["admin.needClientAuth", "admin.snapshot.", "admin.restore.", "admin.rateLimiter"]
        ),
        ([3, 9, 4], ["ssl.clientHostnameVerification"]),
        (
            [3, 10],
            [
                "metricsProvider.httpsPort", "metricsProvider.ssl.", "ssl.server.trustStore.",
                "ssl.quorum.server.trustStore.", "ssl.quorum.client.keyStore.",
            ]
        ),
    ]

    let text: String

    func isBefore(_ release: [Int]) -> Bool {
        text.split(separator: ".").compactMap { Int($0) }.lexicographicallyPrecedes(release)
    }

    var checksACLForExists: Bool { !isBefore(isBefore([3, 9]) ? [3, 8, 4] : [3, 9, 2]) }

    private var limitsMultiReads: Bool { !isBefore(isBefore([3, 9]) ? [3, 8, 8] : [3, 9, 7]) }

    /// This release's defaults, where they delete or refuse what Aviary's keep or serve.
    var stricterDefaults: [String: String] {
        let limits = ["multiRead.maxOps": "1000", "multiRead.maxResponseBytes": "\(64 << 20)"]
        let latest = [
            "znode.container.maxNeverUsedIntervalMs": "300000", "admin.enableServer": "false",
        ]
        return (limitsMultiReads ? limits : [:]).merging(isBefore([3, 10]) ? [:] : latest) { $1 }
    }

    func predates(_ key: String) -> Bool {
        if key.hasPrefix("multiRead.") { return !limitsMultiReads }
        return Self.additions.contains {
            isBefore($0.release) && $0.keys.contains(where: key.hasPrefix)
        }
    }
}
