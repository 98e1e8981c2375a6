import AviaryCore
import AviaryWire
import Testing

@testable import AviaryConfiguration

@Suite(.unit)
struct AdministratorsTests {
    private func configuration(_ lines: String...) throws -> ServerConfiguration {
        try ZooCfg.parse(
            (["dataDir=/data", "clientPort=2181"] + lines).joined(separator: "\n"), file: "zoo.cfg",
            readFile: { _ in "" }
        ).0
    }

    @Test func `the key lists identities, and may be empty`() throws {
        let listed = try configuration(#"administrators=sasl:a@B ; x509:CN=a\\;b,O=c;"#).privileges
            .administrators
        #expect(
            listed == [
                Identity(scheme: "sasl", id: "a@B"), Identity(scheme: "x509", id: #"CN=a\;b,O=c"#),
            ])
        #expect(try configuration("administrators=").privileges.administrators == [])
        #expect(try configuration().privileges.administrators == [])
    }

    @Test(arguments: [
        "world:anyone", "ip:127.0.0.1", "auth:", "super:", "ops", "sasl:", "sasl:*", "sasl:anyone",
        "sasl:a,b",
        "sasl:a sasl:b", "sasl:a:cdrwa", "sasl:a # b", "digest:ops:password", "x509:CN=a, O=b",
    ])
    func `anything but an exact login is refused`(value: String) {
        #expect(throws: ConfigurationError.self) {
            try configuration("administrators=\(value)", "letAnySaslUserDoX=anyone")
        }
    }

    private func warnings(_ line: String) throws -> [ConfigurationWarning] {
        try ZooCfg.parse(
            "dataDir=/data\nclientPort=2181\n\(line)", file: "zoo.cfg", readFile: { _ in "" }
        ).1
    }

    @Test func `a key in the wrong case gets its spelling, and no advice to restart`() throws {
        let line = "admin.nodeaccess=closed"
        #expect("\(try warnings(line))".contains("admin.nodeAccess may be meant"))
        var running = try configuration("")
        #expect(running.reload(from: try configuration(line)).restartKeys.isEmpty)
    }

    @Test(arguments: [
        #"sasl:"ops""#, "sasl:ops bob", "sasl:ops\t# on call", "sasl:ops\u{a0}", "sasl:${ADMIN}",
        "x509:CN=ops,O=shop:cdrwa", "x509:EMAILADDRESS=a@b,CN=ops", "x509:CN=*",
    ])
    func `a doubtful administrator gets a warning, and the key counts as set`(value: String) throws
    {
        #expect(try warnings("administrators=\(value)").map(\.isAdvisory) == [true])
        #expect(try configuration("administrators=\(value)").administratorCount == 1)
    }

    @Test(arguments: [
        "https://zk.test", "zk.test/", #""zk.test""#, "*.test", "['zk.test']", "# not zk.test",
    ])
    func `what is no host name gets a warning, and the key counts as set`(value: String) throws {
        let line = "admin.hostNames=\(value)"
        #expect(try warnings(line).map(\.isAdvisory) == [true])
        #expect(try configuration(line).admin.hostNames.map { HostNameList($0).names } == [])
    }

    @Test(arguments: [
        #"administrators=sasl:o'neil;sasl:HOST$@A.B;sasl:zk/a.b@C;x509:CN=Jo Ng,O=Shop\\, Inc."#,
        "admin.hostNames=a, ZK_1.Example.com.;zk:8443 [::1]:80 10.0.0.1",
    ])
    func `unusual but valid names get no warning`(line: String) throws {
        #expect(try warnings(line).isEmpty)
    }

    @Test func `an identity that a message advises can be pasted into the key`() throws {
        let identity = Identity(scheme: "x509", id: #"CN=a\;b,O=Shop\, Inc."#)
        let advised = try configuration("administrators=\(identity.redactedSetting)")
        #expect(advised.privileges.administrators == [identity])
    }

    @Test func `every word is in exactly one row of the table of actions`() {
        let served = FourLetterWordWhitelist.known.union(
            OwnWord.allCases.map(\.rawValue) + ["wait", SASLWord.word])
        #expect(Action.allCases.flatMap(\.row.words).sorted() == served.sorted())
    }
}
