import TestSupport
import Testing

@testable import AviaryConfiguration

@Suite(.unit)
struct `Security in a zoo.cfg` {
    @Test func `authentication keys set their configuration fields`() throws {
        let (configuration, warnings) = try parse(
            "DigestAuthenticationProvider.enabled=false",
            "DigestAuthenticationProvider.digestAlg=sha-256",
            "java.security.auth.login.config=/jaas.conf", "sasl.serverconfig=Other",
            "sasl.usersFile=/users", "superUser=root", "superUser.2=admin",
            "letAnySaslUserDoX=any", "allowSaslFailedClients=true",
            "sessionRequireClientSASLAuth=true", "enforce.auth.enabled=true",
            "enforce.auth.schemes=sasl, ip", "ensembleAuthName=a,b",
            "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
            "authProvider.2=org.apache.zookeeper.server.auth.EnsembleAuthenticationProvider")
        var expected = SecurityConfiguration()
        expected.digestEnabled = false
        expected.digestAlgorithm = .sha256
        expected.jaasFile = "/jaas.conf"
        expected.jaasSection = "Other"
        expected.saslUsersFile = "/users"
        expected.superUsers = ["root", "admin"]
        expected.letAnySaslUserDoX = "any"
        expected.allowSaslFailedClients = true
        expected.sessionRequireClientSASLAuth = true
        expected.enforceAuthEnabled = true
        expected.enforceAuthSchemes = "sasl, ip"
        expected.ensembleAuthName = "a,b"
        expected.providers = [.sasl, .ensemble]
        #expect(configuration.security == expected)
        #expect(configuration.security.requiredSchemes == ["sasl"])
        #expect(warnings.isEmpty)
    }

    @Test func `the listed auth schemes are required when enforcement is on`() throws {
        let configuration = try parse(
            "enforce.auth.enabled=true", "enforce.auth.schemes=digest, ip"
        ).configuration
        #expect(configuration.security.requiredSchemes == ["digest", "ip"])
    }

    @Test func `the listed auth schemes are ignored when enforcement is off`() throws {
        let configuration = try parse("enforce.auth.schemes=digest").configuration
        #expect(configuration.security.requiredSchemes.isEmpty)
    }

    @Test(arguments: [
        ["enforce.auth.enabled=true"],
        ["enforce.auth.enabled=true", "enforce.auth.schemes=,"],
        ["enforce.auth.enabled=true", "enforce.auth.schemes=digest,kerberos"],
        ["enforce.auth.enabled=true", "enforce.auth.schemes=sasl"],
        [
            "enforce.auth.enabled=true", "enforce.auth.schemes=digest",
            "DigestAuthenticationProvider.enabled=false",
        ],
        ["sessionRequireClientSASLAuth=true"],
        ["quorum.auth.enableSasl=true"],
        ["DigestAuthenticationProvider.digestAlg=CRC32"],
        ["connection_throttle_drop_increase=1.5"],
    ])
    func `security settings that would lock out all clients or be ineffective are refused`(
        lines: [String]
    ) throws {
        let text = (["dataDir=/data", "clientPort=2181"] + lines).joined(separator: "\n")
        #expect(throws: ConfigurationError.self) {
            try ZooCfg.parse(text, file: "zoo.cfg", readFile: noFiles)
        }
    }

    @Test func `an unknown auth provider causes a warning`() throws {
        let warnings = try parse("authProvider.1=org.example.Own").warnings
        #expect(
            warnings == [
                "zoo.cfg:3: authProvider.1 names a provider that Aviary does not have; its "
                    + "identities match nobody"
            ])
    }

    @Test func `requiring SASL without users is warned about`() throws {
        let provider = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider"
        let warnings = try parse("sessionRequireClientSASLAuth=true", "authProvider.1=\(provider)")
            .warnings
        #expect(
            warnings == [
                "zoo.cfg:3: sessionRequireClientSASLAuth requires SASL, but no client can log in with it; "
                    + "name the users' file with java.security.auth.login.config or sasl.usersFile"
            ])
    }

    @Test func `throttling keys set their configuration fields`() throws {
        let configuration = try parse(
            "request_throttle_max_requests=1", "throttled_op_wait_time=2",
            "largeRequestThreshold=3", "largeRequestMaxBytes=4", "nio.sessionlessCnxnTimeout=5",
            "connection_throttle_tokens=6", "connection_throttle_fill_time=7",
            "connection_throttle_fill_count=8", "connection_throttle_freeze_time=9",
            "connection_throttle_drop_increase=0.1", "connection_throttle_drop_decrease=0.2",
            "connection_throttle_decrease_ratio=0.3", "connection_throttle_weight_enabled=true",
            "connection_throttle_global_session_weight=10",
            "connection_throttle_renew_session_weight=11",
            "connection_throttle_local_session_weight=12", "znode.container.checkIntervalMs=13",
            "znode.container.maxPerMinute=14", "znode.container.maxNeverUsedIntervalMs=15"
        ).configuration
        let core = configuration.core
        let throttle = core.connectionThrottle
        let numbers = [
            core.requestThrottleMaxRequests, Int(core.throttledOpWaitMilliseconds),
            core.largeRequestThresholdBytes, core.largeRequestMaximumBytes,
            Int(core.sessionlessTimeoutMilliseconds), throttle.tokens,
            throttle.fillTimeMilliseconds, throttle.fillCount, throttle.freezeTimeMilliseconds,
            throttle.globalSessionWeight, throttle.renewSessionWeight, throttle.localSessionWeight,
            Int(core.containerCheckIntervalMilliseconds), core.maximumContainersPerMinute,
            Int(core.containerNeverUsedMilliseconds),
        ]
        #expect(numbers == Array(1...15))
        #expect(throttle.dropIncrease == 0.1)
        #expect(throttle.dropDecrease == 0.2)
        #expect(throttle.decreaseRatio == 0.3)
        #expect(throttle.isWeighted)
    }
}
