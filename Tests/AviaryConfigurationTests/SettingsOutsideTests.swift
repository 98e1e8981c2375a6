import Foundation
import TestSupport
import Testing

@testable import AviaryConfiguration

@Suite(.unit)
struct `Settings outside of a zoo.cfg` {
    private func parse(
        _ lines: String = "", environment: [String: String] = [:],
        options: [(option: String, key: String, value: String)] = []
    ) throws -> (configuration: ServerConfiguration, warnings: [ConfigurationWarning]) {
        try ZooCfg.parse(
            "dataDir=/data\nclientPort=2181\n\(lines)", file: "zoo.cfg",
            flags: JVMFlags(environment: environment),
            options: options, readFile: noFiles)
    }

    @Test(arguments: ["SERVER_JVMFLAGS", "JAVA_TOOL_OPTIONS", "JAVA_OPTS"])
    func `Java's restriction to IPv4 applies, unless the file lifts it`(variable: String) throws {
        func isRestricted(by value: String, _ lines: String = "") throws -> Bool {
            try parse(lines, environment: [variable: "-Djava.net.preferIPv4Stack=\(value)"])
                .configuration.listensOnIPv4Only
        }

        #expect(try isRestricted(by: "true") && isRestricted(by: "TRUE"))
        #expect(try !isRestricted(by: "false") && !isRestricted(by: "yes"))
        #expect(try !isRestricted(by: "true", "listenOnIPv4Only=false"))
    }

    @Test(arguments: [
        ("ssl.peer.trustStore.location", "secureClientPort=2281"),
        ("ssl.truststore.location", "client.portUnification=true"),
        ("ssl.quorum.newCheck", "admin.forceHttps=true"),
        (
            "metricsProvider.ssl.newCheck",
            "metricsProvider.httpsPort=7443\nmetricsProvider.className=\(AdminConfiguration.prometheusProvider)"
        ),
    ])
    func `an unknown key stops only a side with TLS, and its value is never shown`(
        key: String, use: String
    ) throws {
        let flag = "-Dzookeeper.\(key)=hunter2"
        for (line, environment) in [
            ("\(key)=hunter2", [:]), ("zookeeper.\(key)=hunter2", [:]), ("", ["JVMFLAGS": flag]),
            ("", ["JAVA_TOOL_OPTIONS": flag]),
        ] {
            _ = try parse(line, environment: environment)
            let error = try #require(throws: ConfigurationError.self) {
                try parse("\(use)\n\(line)", environment: environment)
            }
            #expect(error.reason.contains(key) && !error.description.contains("hunter2"))
        }
    }

    @Test func `a client's keys and the other side's unknown ones stop no server`() throws {
        let known =
            "secureClientPort=2281\nssl.client.keyStore.location=a\nssl.hostnameVerification=true"
        #expect(try parse(known).warnings.isEmpty)
        #expect(
            try parse("\(known)\nssl.quorum.newCheck=true").warnings.map(\.isUnknownKey) == [true])
    }

    @Test func `Java's check for revocation is not dropped where TLS is on`() throws {
        let environment = ["JVMFLAGS": "-Dcom.sun.net.ssl.checkRevocation=true"]
        #expect(throws: ConfigurationError.self) {
            try parse("secureClientPort=2281", environment: environment)
        }
        for lines in [
            "", "secureClientPort=2281\nssl.crlFile=a", "secureClientPort=2281\nssl.crl=false",
        ] {
            _ = try parse(lines, environment: environment)
        }
    }

    @Test(arguments: [
        ("enforce.auth.schemes=digest", "enforce.auth.enabled=true"),
        ("quorum.auth.kerberos.servicePrincipal=zk/_HOST", "quorum.auth.enableSasl=true"),
        ("metricsProvider.httpsPort=7443", "metricsProvider.className="),
    ])
    func `a key of a disabled feature causes a warning`(line: String, needed: String) throws {
        let warning = try #require(try parse(line).warnings.first)
        #expect(warning.isAdvisory)
        #expect(warning.message.hasPrefix("has no effect without \(needed)"))
    }

    @Test func `settings in JAVA_TOOL_OPTIONS are reported and not applied`() throws {
        let flags = "-Xmx1g -Dzookeeper.skipACL=yes -Dzookeeper.snapCount=9"
        let (configuration, warnings) = try parse(
            "snapCount=9", environment: ["JAVA_TOOL_OPTIONS": flags])
        #expect(!configuration.core.skipACL)
        #expect(warnings.map(\.key) == ["skipACL"])
    }

    @Test(arguments: JavaOptions.ignoredVariables)
    func `a security setting in an ignored variable stops the start`(variable: String) throws {
        let environment = [variable: "-Dzookeeper.DigestAuthenticationProvider.enabled=false"]
        let error = #expect(throws: ConfigurationError.self) { try parse(environment: environment) }
        #expect(error?.file == variable)
        _ = try parse("DigestAuthenticationProvider.enabled=false", environment: environment)
    }

    @Test func `members do not fall back to public CAs when a flag names a trust store`() {
        let text =
            "dataDir=/d\nclientPort=1\ninitLimit=5\nsyncLimit=2\nsslQuorum=true\n"
            + "server.1=a:2:3\nserver.2=b:2:3"
        let flags = JVMFlags(environment: ["JVMFLAGS": "-Djavax.net.ssl.trustStore=/ca.jks"])
        let error = #expect(throws: ConfigurationError.self) {
            try ZooCfg.parse(text, file: "zoo.cfg", flags: flags) { _ in "1" }
        }
        #expect(error?.reason.contains("ssl.quorum.trustStore.location") == true)
    }

    @Test(arguments: ["/a b", "=/a b", "file:/a%20b", "file:///a%20b", "=file://localhost/a b"])
    func `the JAAS file may be a URL`(value: String) throws {
        let flags = "'-Djava.security.auth.login.config=\(value)'"
        #expect(
            try parse(environment: ["JVMFLAGS": flags]).configuration.security.jaasFile == "/a b")
    }

    @Test func `one port for plaintext and TLS is reported`() throws {
        let messages = try parse("server.1=h:2888:3888;2181;2181").warnings.map(\.message)
        #expect(messages.contains { $0.contains("are both 2181") })
    }

    @Test func `JVM flags apply unless zoo.cfg sets the same key`() throws {
        let flags = """
            -Xmx1g -Djute.maxbuffer=4000000 "-Dzookeeper.4lw.commands.whitelist=ruok, mntr" \
            -Dzookeeper.snapCount=5 -Dzookeeper.log.dir=/logs -Dcom.sun.management.jmxremote
            """
        let (configuration, warnings) = try parse(
            "snapCount=9",
            environment: ["JVMFLAGS": flags, "KAFKA_OPTS": "-Dzookeeper.skipACL=yes"])
        #expect(configuration.core.maximumFrameLength == 4_000_000)
        #expect(configuration.fourLetterWords == .words(["ruok", "mntr"]))
        #expect(configuration.core.snapCount == 9)
        #expect(configuration.core.skipACL)
        #expect(warnings.allSatisfy { $0.isNote || $0.isAdvisory })
        #expect(
            warnings.map(\.description) == [
                "zoo.cfg:3: snapCount overrides the different value of JVMFLAGS",
                "JVMFLAGS: jute.maxbuffer=4000000 applies, since no zoo.cfg overrides it",
                "JVMFLAGS: 4lw.commands.whitelist=ruok, mntr applies, since no zoo.cfg overrides it",
                "KAFKA_OPTS: skipACL=yes applies, since no zoo.cfg overrides it",
            ])
    }

    @Test(
        arguments: JavaOptions.variables,
        [
            "SASLAuthenticationProvider.superPassword", "DigestAuthenticationProvider.superDigest",
            "ssl.keyStore.password", "ssl.quorum.trustStore.password", "ssl.keystore.password",
            "ssl.keyStore.pasword",
        ])
    func `a secret is named but not shown`(variable: String, key: String) throws {
        let text = try parse(environment: [variable: "-Dzookeeper.\(key)=plover"]).warnings
            .map(\.description).joined()
        #expect(text.contains(key))
        #expect(!text.contains("plover"))
    }

    /// Apache's server reads these from the file alone.
    @Test func `a JVM flag that Apache ignores is ignored`() throws {
        let (configuration, warnings) = try parse(
            environment: ["JVMFLAGS": "-Dzookeeper.tickTime=5"])
        #expect(configuration.core.tickTimeMilliseconds == 3000)
        #expect(warnings.isEmpty)
    }

    @Test func `the error for an invalid JVM flag names its environment variable`() throws {
        let error = try #require(throws: ConfigurationError.self) {
            try parse(environment: ["JVMFLAGS": "-Djute.maxbuffer=4m"])
        }
        #expect(error.description.hasPrefix("JVMFLAGS: jute.maxbuffer=4m is not a whole number"))
    }

    @Test func `command-line options override zoo.cfg`() throws {
        let (configuration, warnings) = try parse(
            options: [("--port", "clientPort", "7"), ("--data-dir", "dataDir", "/other/")])
        #expect(configuration.clientPort == 7)
        #expect(configuration.dataDir == "/other")
        #expect(warnings.isEmpty)
    }
}

@Suite(.unit)
struct `The manual's page about configuration` {
    @Test func `the configuration page ends with the tables that the program prints`() throws {
        let page = try String(
            contentsOf: repository.appending(path: "docs/configuration.md"), encoding: .utf8)
        #expect(
            page.hasSuffix(ZooCfg.manual),
            "write them anew: see the end of docs/configuration.md's head")
    }

    /// The names are those of the sources of ZooKeeper 3.9.5.
    @Test(arguments: [
        "commitProcessor.numWorkerThreads", "maxGetChildrenResponseCacheSize", "zookeeper.kinit",
        "ssl.quorum.keyStore.location", "SASLAuthenticationProvider.superPassword", "fips-mode",
        "zookeeper.observer.syncEnabled", "jvm.pause.warn-threshold.ms", "quorum.cnxn.threads.size",
        "multiAddress.reachabilityCheckTimeoutMs", "metricsProvider.className", "group.2",
    ])
    func `ZooKeeper's keys are found in the key table`(key: String) {
        #expect(ConfigurationKey.named(ConfigurationKey.canonicalName(of: key)) != nil)
    }
}
