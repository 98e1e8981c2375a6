import AviaryCore
import Zab

/// Ensemble membership, leader election and synchronization.
extension ConfigurationKey {
    @KeyList static var ensemble: [ConfigurationKey] {
        ConfigurationKey(
            "server.*", .family,
            "A member: `host:quorumPort:electionPort[:observer][;[address:]clientPort[;[address:]secureClientPort]]`.",
            example: "zk1.example.com:2888:3888")
        ConfigurationKey(
            "group.*", .family, "A group of a hierarchical quorum, as in `group.1=1:2:3`.",
            example: "1:2:3")
        ConfigurationKey(
            "weight.*", .family, "How much a member's vote counts in its group.", default: "1",
            example: "1")
        ConfigurationKey(
            "dynamicConfigFile", .optionalText(\.dynamicConfigFile),
            "A separate file for the `server.N` lines.",
            example: "/etc/zookeeper/zoo.cfg.dynamic")
        ConfigurationKey(
            "initLimit", .number(\.quorum.initLimit, of: "ticks"),
            "How long a member may go without progress while it finds its leader and catches up.",
            default: "required in an ensemble", example: "10")
        ConfigurationKey(
            "syncLimit", .number(\.quorum.syncLimit, of: "ticks"),
            "How far a member, or its disk, may lag before it stops serving.",
            default: "required in an ensemble", example: "5")
        ConfigurationKey(
            "leaderTimeout",
            .number(\.quorum.leaderTimeout, in: 100...Int(Int32.max), of: "milliseconds"),
            "How long a leader and its quorum may lose contact before an election; at most `syncLimit`.",
            note: "Aviary's own key.")
        ConfigurationKey(
            "leaderPriority", .leaderPriority,
            "Which voters [should lead](ensemble.md#prefer-a-leader): pairs of a server id and a priority, the same on every member.",
            example: "1:10,2:10", note: "Aviary's own key.")
        ConfigurationKey(
            "holdConnections", .boolean(\.quorum.holdsConnections),
            "Whether clients stay connected through a change of leader. If false, they are disconnected at once, as in Apache.",
            note: "Aviary's own key.")
        ConfigurationKey(
            "observerLagLimit",
            .number(\.quorum.observerLagLimit, in: 0...Int(Int32.max), of: "milliseconds"),
            "How far an observer's link may lag before it stops serving; at least `syncLimit`.",
            note: "Aviary's own key.")
        ConfigurationKey(
            "joinOnly", .boolean(\.bootstrap.joinOnly),
            "Whether a member without data only joins an existing ensemble, and never bootstraps one.",
            note: "Aviary's own key.")
        ConfigurationKey(
            "foundWithAllVoters", .optionalBoolean(\.bootstrap.foundWithAllVoters),
            "Whether a member without data waits for all voters before it bootstraps an ensemble.",
            default: "true, unless `foundingWait` is set", example: "false",
            note: "Aviary's own key.")
        ConfigurationKey(
            "foundingWait",
            .optionalMilliseconds(\.bootstrap.foundingWait),
            "How long a majority of voters without data waits for the others before it bootstraps an ensemble. It has no effect with `foundWithAllVoters=true`.",
            default: "10000, or `initLimit` ticks if that is less", example: "10000",
            note: "Aviary's own key.")
        ConfigurationKey(
            "discardMembership", .optionalText(\.discardedMembership),
            "The version of the [stored member list](ensemble.md#where-members-are-stored) to discard, after a split or a permanent loss of the quorum.",
            example: "100000004", note: "Aviary's own key.")
        ConfigurationKey(
            "standaloneEnabled", .boolean(\.standaloneEnabled),
            "Whether one voter alone is a standalone server, not an ensemble that can grow.")
        ConfigurationKey(
            "reconfigEnabled", .boolean(\.core.reconfigEnabled),
            "Whether members can be added and removed while the ensemble runs.")
        ConfigurationKey(
            "peerType", .peerType,
            "`participant` or `observer`. The member's `server.N` line overrides it.",
            example: "observer")
        ConfigurationKey(
            "multiAddress.enabled", .boolean(\.links.sendsAllAddresses),
            "Whether a member may have several addresses, separated by vertical bars.")
        ConfigurationKey(
            "quorumListenOnAllIPs", .boolean(\.links.listensOnAllAddresses),
            "Whether the quorum and election ports bind all addresses.")
        ConfigurationKey(
            "observerMasterPort",
            .number(\.links.observerMasterPort, in: Setting.port, of: "a port"),
            "The port where followers serve observers, the same on all members; 0: observers follow "
                + "the leader.",
            example: "2191")
        ConfigurationKey(
            "leaderServes", .yesOrNo(\.core.leaderServes),
            "Whether clients may connect to the leader.")
    }

    @KeyList static var quorum: [ConfigurationKey] {
        ConfigurationKey(
            "cnxTimeout",
            .integer(
                NumberField(milliseconds: \.links.connectTimeout), in: Setting.positive,
                of: "milliseconds"),
            "The connect timeout for election ports.")
        ConfigurationKey(
            "quorumCnxnTimeoutMs",
            .number(
                \.quorumCnxnTimeoutMilliseconds, in: Setting.naturalOrMinusOne, of: "milliseconds"),
            "The handshake timeout for election ports; -1: `syncLimit` ticks.",
            example: "10000")
        ConfigurationKey(
            "electionPortBindRetry", .number(\.electionPortBindRetry, of: "attempts"),
            "How often a member tries to bind its election port, a second apart; 0: forever.")
        ConfigurationKey(
            "tcpKeepAlive", .boolean(\.links.tcpKeepAlive),
            "Whether connections between members use TCP keep-alive.")
        ConfigurationKey(
            "fastleader.minNotificationInterval",
            .number(
                \.quorum.minimumNotificationInterval, in: Setting.positive, of: "milliseconds"),
            "The first pause before a member repeats its vote.")
        ConfigurationKey(
            "fastleader.maxNotificationInterval",
            .number(
                \.quorum.maximumNotificationInterval, in: Setting.positive, of: "milliseconds"),
            "The longest pause between repeated votes; at most a third of `leaderTimeout`.")
        ConfigurationKey(
            "connectToLearnerMasterLimit",
            .number(\.quorum.connectToLearnerMasterLimit, of: "ticks"),
            "How long a member may take to connect to its leader; 0: `initLimit`.", example: "10")
        ConfigurationKey(
            "leaderConnectDelayDuringRetryMs",
            .number(\.quorum.leaderConnectDelay, of: "milliseconds"),
            "The pause between two attempts to connect to the leader.")
        ConfigurationKey(
            "commitLogCount",
            .raisedNumber(\.quorum.historyLimit, atLeast: 500, of: "transactions"),
            "How many recent transactions stay in memory to catch up other members.")
        ConfigurationKey(
            "snapshotSizeFactor", .snapshotSizeFactor,
            "A lagging member catches up from the log if it needs at most this fraction of the tree's size; -1: never."
        )
        ConfigurationKey(
            "forceSnapshotSync", .boolean(\.quorum.forceSnapshotSync),
            "Whether a member that is behind is always sent a snapshot.")
        ConfigurationKey(
            "leader.maxConcurrentSnapSyncs",
            .number(\.quorum.maximumSnapSyncs, in: Setting.positive, of: "observers"),
            "How many observers may receive a snapshot at once.")
        ConfigurationKey(
            "leader.maxConcurrentDiffSyncs",
            .number(\.quorum.maximumDiffSyncs, in: Setting.positive, of: "observers"),
            "How many observers may receive missed transactions at once.")
        ConfigurationKey(
            "electionAlg",
            .refused(
                "is an election algorithm that was removed; take the line out, or write electionAlg=3",
                unless: "3"),
            "The election algorithm.", default: "3")
        ConfigurationKey(
            "oraclePath",
            .refused(
                "lets a minority decide when a file says so, which Aviary does not do; take the "
                    + "line out, and run three members or more"),
            "A file that lets one of two servers continue alone.")
        ConfigurationKey(
            "leader.maxTimeToWaitForEpoch", .none("a leader gives up by itself", unless: "-1"),
            "How long a new leader waits for its followers.", default: "-1")
        ConfigurationKey(
            "observer.election.DelayMs", .none("observers are asked at once", unless: "200"),
            "An observer's pause before it looks for another leader.", default: "200")
        ConfigurationKey(
            "observer.reconnectDelayMs", .none("observers connect at once", unless: "0"),
            "An observer's pause before it connects again.", default: "0")
        ConfigurationKey(
            "observerMaster.sizeLimit", .none("what waits for an observer has a limit of its own"),
            "How much a follower keeps for observers.")
    }
}
