import AviaryWire
import TestSupport
import Testing
import Zab

@testable import AviaryConfiguration
@testable import AviaryServer

@Suite(.unit)
struct `The keys of an ensemble` {
    @Test func `quorum keys set their configuration fields`() throws {
        let configuration = try parseMember(
            threeMembers + [
                "standaloneEnabled=false", "connectToLearnerMasterLimit=7", "cnxTimeout=8",
                "quorumCnxnTimeoutMs=9", "electionPortBindRetry=0", "quorumListenOnAllIPs=true",
                "fastleader.minNotificationInterval=10", "fastleader.maxNotificationInterval=11",
                "syncEnabled=false", "leaderServes=no", "leader.maxConcurrentSnapSyncs=12",
                "leader.maxConcurrentDiffSyncs=13", "commitLogCount=600", "snapshotSizeFactor=-1",
                "forceSnapshotSync=true", "localSessionsEnabled=true",
                "localSessionsUpgradingEnabled=true", "readonlymode.enabled=true",
                "db.autocreate=false", "datadir.autocreate=false", "multiAddress.enabled=true",
                "tcpKeepAlive=true", "leaderConnectDelayDuringRetryMs=14",
                "observer.reconnectDelayMs=15", "observer.election.DelayMs=16",
                "leader.maxTimeToWaitForEpoch=17", "observerMasterPort=18", "peerType=participant",
            ]
        ).configuration
        #expect(!configuration.standaloneEnabled)
        #expect(configuration.quorumCnxnTimeoutMilliseconds == 9)
        #expect(configuration.electionPortBindRetry == 0)
        #expect(configuration.snapshotSizeFactor == -1)
        #expect(!configuration.bootstrap.databaseAutocreate && !configuration.dataDirAutocreate)
        #expect(configuration.peerType == .participant)
        let core = configuration.core
        #expect(!core.leaderServes)
        #expect(core.localSessions && core.localSessionsUpgrading && core.readOnlyMode)

        var links = PeerLinkSettings()
        links.connectTimeout = .milliseconds(8)
        links.listensOnAllAddresses = true
        links.sendsAllAddresses = true
        links.tcpKeepAlive = true
        links.observerMasterPort = 18
        #expect(configuration.links == links)

        var quorum = QuorumSettings(
            server: ServerID(1), ensemble: EnsembleConfiguration(voters: [ServerID(1)]))
        quorum.connectToLearnerMasterLimit = 7
        quorum.minimumNotificationInterval = 10
        quorum.maximumNotificationInterval = 11
        quorum.maximumSnapSyncs = 12
        quorum.maximumDiffSyncs = 13
        quorum.historyLimit = 600
        quorum.forceSnapshotSync = true
        quorum.leaderConnectDelay = 14
        #expect(configuration.quorum == quorum)
    }

    @Test func `unset quorum keys have ZooKeeper's defaults`() throws {
        let values = ConfigurationKey.quorum.compactMap { key in
            key.setting.map { "\(key.name)=\($0.text(in: .default))" }
        }
        #expect(
            values == [
                "cnxTimeout=5000", "quorumCnxnTimeoutMs=-1", "electionPortBindRetry=3",
                "tcpKeepAlive=false", "fastleader.minNotificationInterval=200",
                "fastleader.maxNotificationInterval=60000", "connectToLearnerMasterLimit=0",
                "leaderConnectDelayDuringRetryMs=100", "commitLogCount=500",
                "snapshotSizeFactor=0.33", "forceSnapshotSync=false",
                "leader.maxConcurrentSnapSyncs=10", "leader.maxConcurrentDiffSyncs=100",
            ])
    }

    @Test func `a property may be written with Java's prefix`() throws {
        let (configuration, warnings) = try parseMember(
            threeMembers + ["zookeeper.cnxTimeout=8", "zookeeper.observer.syncEnabled=true"])
        #expect(configuration.links.connectTimeout == .milliseconds(8))
        #expect(warnings.isEmpty)
        #expect(
            try parseMember(threeMembers + ["zookeeper.cnxTimeout=8", "cnxTimeout=9"]).warnings
                == ["zoo.cfg:10: cnxTimeout replaces the value given on line 9"])
        #expect(
            try parseMember(threeMembers + ["zookeeper.leader.closeSocketAsync=true"]).warnings
                == [
                    "zoo.cfg:9: leader.closeSocketAsync has no effect: closing a socket never waits"
                ])
        #expect(
            try parseMember(threeMembers + ["zookeeper.observer.syncEnabled=false"]).warnings
                == [
                    "zoo.cfg:9: syncEnabled has no effect: observers always keep a log and snapshots"
                ])
    }

    @Test(arguments: [
        ("leader.maxTimeToWaitForEpoch=5", "has no effect: a leader gives up by itself"),
        ("observer.reconnectDelayMs=5", "has no effect: observers connect at once"),
        ("commitLogCount=10", "is raised from 10 to 500, the minimum"),
        ("snapshotSizeFactor=1.5", "is above 1, so it is reset to 0.33"),
    ])
    func `an ignored or adjusted value causes a warning`(line: String, message: String) throws {
        let key = line.prefix { $0 != "=" }
        #expect(try parseMember(threeMembers + [line]).warnings == ["zoo.cfg:9: \(key) \(message)"])
    }

    @Test(arguments: [
        "observerMasterPort=0", "readonlymode.enabled=false", "leaderServes=yes", "electionAlg=3",
        "sslQuorum=false", "portUnification=false", "quorum.auth.enableSasl=false",
        "snapshotSizeFactor=1",
    ])
    func `a default or harmless value causes no warning`(line: String) throws {
        #expect(try parseMember(threeMembers + [line]).warnings.isEmpty)
    }

    @Test(arguments: [
        ("oraclePath=/oracle", "lets a minority decide when a file says so, which Aviary does not"),
        ("ssl.quorum.ocsp=true", "asks the server to call addresses that certificates name"),
        ("electionAlg=0", "is an election algorithm that was removed; take the line out, or write"),
        ("observerMasterPort=x", "is not a whole number; write a port from 0 to 65535"),
        ("snapshotSizeFactor=nan", "is not a number; write one from 0 to 1"),
        ("cnxTimeout=0", "is too low; write milliseconds from 1"),
        ("leaderServes=true", "is neither yes nor no; write one of them"),
    ])
    func `H.57: unsupported values are refused with advice`(line: String, reason: String) throws {
        #expect(
            try refusalOfMember(of: threeMembers + [line]).hasPrefix("zoo.cfg:9: \(line) \(reason)")
        )
    }

    @Test(arguments: [
        (["learnerRequireSasl=true"], "quorum.auth.learnerRequireSasl=true needs"),
        (
            ["enableSasl=true", "serverRequireSasl=true"],
            "quorum.auth.serverRequireSasl=true needs"
        ),
        (["enableSasl=true"], "quorum.auth.enableSasl=true needs the users' file; name it with"),
    ])
    func `incomplete quorum SASL settings are refused`(
        keys: [String], reason: String
    ) throws {
        let lines = keys.map { "quorum.auth.\($0)" }
        #expect(try refusalOfMember(of: threeMembers + lines).hasPrefix("zoo.cfg: \(reason)"))
    }

    @Test func `SASL between members is refused where FIPS is asked for`() throws {
        let lines = ["quorum.auth.enableSasl=true", "java.security.auth.login.config=/jaas"]
        #expect(try parseMember(threeMembers + lines + ["fips-mode=false"]).warnings.isEmpty)
        #expect(
            try refusalOfMember(of: threeMembers + lines + ["fips-mode=true"])
                .hasPrefix("zoo.cfg: fips-mode=true does not allow quorum.auth.enableSasl=true"))
    }

    @Test func `a minimum notification interval above the maximum is refused`() throws {
        #expect(
            try refusalOfMember(of: threeMembers + ["fastleader.minNotificationInterval=70000"])
                == "zoo.cfg:9: fastleader.minNotificationInterval (70000) is above "
                + "fastleader.maxNotificationInterval (60000); lower the one or raise the other")
    }
}

@Suite(.unit)
struct `What a member is told` {
    @Test func `quorumSettings reflects the parsed configuration`() throws {
        let configuration = try parseMember(
            threeMembers + [
                "server.4=d:1:2:observer", "connectToLearnerMasterLimit=7",
                "fastleader.minNotificationInterval=10", "fastleader.maxNotificationInterval=11",
                "commitLogCount=600", "leaderConnectDelayDuringRetryMs=14",
                "forceSnapshotSync=true", "snapshotSizeFactor=0",
            ], files: ["/data/myid": "4"]
        ).configuration
        var expected = QuorumSettings(
            server: ServerID(4),
            ensemble: try EnsembleConfiguration(
                received: """
                    server.1=a:1:2:participant
                    server.2=b:1:2:participant
                    server.3=c:1:2:participant
                    server.4=d:1:2:observer
                    version=0
                    """))
        expected.tickTime = 100
        expected.initLimit = 10
        expected.syncLimit = 5
        expected.connectToLearnerMasterLimit = 7
        expected.minimumNotificationInterval = 10
        expected.maximumNotificationInterval = 11
        expected.leaderConnectDelay = 14
        expected.historyLimit = 600
        expected.forceSnapshotSync = true
        #expect(configuration.quorumSettings() == expected)
    }

    @Test func `a negative snapshotSizeFactor disables syncing from the log`() throws {
        let configuration = try parseMember(threeMembers + ["snapshotSizeFactor=-0.5"])
            .configuration
        #expect(!configuration.quorumSettings().readsLog)
    }

    @Test func `a standalone server is an ensemble of one`() throws {
        let settings = try parseMember(["clientPort=1"]).configuration.quorumSettings()
        #expect(settings.ensemble.verifier == QuorumVerifier(majorityOf: [ServerID(1)]))
        #expect(settings.initLimit == 10)
    }

    /// As ZooKeeper 3.8.0 answered for two addresses, less what depends on the machine.
    @Test func `conf ends with the ensemble`() throws {
        let configuration = try parseMember(
            memberLimits + [
                "standaloneEnabled=false", "multiAddress.enabled=true",
                "server.1=127.0.0.2:25288:25388|127.0.0.1:25288:25389:participant;2181",
            ]
        ).configuration
        let text = conf(of: configuration)
        #expect(
            text.hasSuffix(
                """
                clientPortListenBacklog=-1
                serverId=1
                enforceQuota=false
                hasSuperuser=false
                ensembleSettings=/zookeeper/config/settings
                ensembleSettings.zxid=0x0
                initLimit=10
                syncLimit=5
                electionAlg=3
                electionPort=25388|25389
                quorumPort=25288
                peerType=0
                membership:\u{20}
                server.1=127.0.0.1:25288:25389|127.0.0.2:25288:25388:participant;0.0.0.0:2181
                version=0
                """))
    }

    @Test func `conf shows an observer's id and peerType, and id 0 when standalone`() throws {
        let observer = try parseMember(
            threeMembers + ["server.4=d:1:2:observer"], files: ["/data/myid": "4"]
        ).configuration
        #expect(conf(of: observer).contains("\nserverId=4\n"))
        #expect(conf(of: observer).contains("\npeerType=1\n"))
        let alone = try parseMember(["clientPort=1"]).configuration
        #expect(conf(of: alone).contains("\nserverId=0\n"))
    }

    private func conf(of configuration: ServerConfiguration) -> String {
        ConfigurationText(configuration).text(
            port: 2181, configuration.ensemble, configuration.settings(with: []))
    }
}
