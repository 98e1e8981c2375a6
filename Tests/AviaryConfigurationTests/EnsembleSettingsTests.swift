import AviaryCore
import AviaryWire
import TestSupport
import Testing

@testable import AviaryConfiguration

/// The text of the settings node, and how a member merges it with its file.
@Suite(.unit)
struct EnsembleSettingsTests {
    private func merge(_ file: String, _ node: String) throws -> LiveSettings {
        try parse(file).configuration.settings(with: Array(node.utf8))
    }

    private func report(of live: LiveSettings) throws -> EnsembleSettings.Report {
        let conf = EnsembleSettings.Report.heading(zxid: Zxid(26)) + live.origins
        return try #require(EnsembleSettings.Report(conf: conf))
    }

    @Test func `keys and values with special characters survive the text`() throws {
        var settings = EnsembleSettings()
        settings["feed.a =b.identity"] = #"x509:CN=Müller\, Inc.,O=x"#
        settings["feed.a =b.path"] = "/a b"
        settings.blockedIdentities = [#"x509:CN=a\;b"#, "sasl:c"]

        #expect(try EnsembleSettings(text: settings.text) == settings)
        #expect(settings.blockedIdentities == [#"x509:CN=a\;b"#, "sasl:c"])
        #expect(try report(of: merge("", settings.text)).node == settings)
    }

    @Test func `the most tenants fit, with their grants and thousands of blocks`() throws {
        var settings = EnsembleSettings()
        for number in 0..<Tenant.maximumCount {
            let name = String(repeating: "n", count: 57) + "\(100 + number)"
            let identity = "x509:CN=\(name),OU=0123456789abcdef,O=\(name)"
            for prefix in ["tenant", "feed"] { settings["\(prefix).\(name).identity"] = identity }
            settings["feed.\(name).path"] = "/\(name)"
            for field in ZooCfgReading.tenantLimits.keys {
                settings["tenant.\(name).\(field)"] = "\(Int32.max)"
            }
        }
        settings.blockedIdentities = (0..<2000).map {
            "x509:CN=a\($0),OU=0123456789abcdef,O=orders"
        }
        try settings.validate()

        settings.blockedIdentities += (0..<10_000).map { "sasl:user\($0)" }
        let error = try #require(throws: ConfigurationError.self) { try settings.validate() }
        #expect(error.reason.contains("the limit is"))
    }

    @Test func `a name that matches nobody still loads from a file or the node`() throws {
        let name = "x509:emailAddress=a@b,CN=app"
        let lines = "tenant.a.identity=\(name)\nblockedIdentities=\(name)"
        #expect(try parse(lines).warnings.count == 2)

        let live = try merge("", lines)
        #expect(
            live.skipped.isEmpty && live.tenants.count == 1 && live.privileges.blocked.count == 1)
    }

    @Test func `a grant with a wrong path is refused for that path`() throws {
        let error = try #require(throws: ConfigurationError.self) {
            try EnsembleSettings(text: "feed.f.identity=sasl:a\nfeed.f.path=/a/\n")
        }
        #expect(error.reason.contains("is not a path"))
    }

    @Test(arguments: [
        ("tickTime=1", "is not a setting of the ensemble"),
        ("tenant.b.watches=1", "must say whom"), ("tenant.b.path=/a", "is already the tenant a"),
        ("tenant.a.watches=many", "is not a whole number"), ("feed.f.path=/a", "needs both"),
        ("tenant.b.identity=digest:b:x", "keep it in each zoo.cfg"),
        ("blockedIdentities=sasl:a; digest:b:x", "keep it in each zoo.cfg"),
        ("blockedIdentities=ip:10.0.0.1", "is not one exact identity"),
        ("acl.inherit=", "is not a list of paths"), ("enforceQuota=maybe", "is neither"),
        (#"acl.inherit=\u12"#, "four hexadecimal digits"),
    ])
    func `an unusable line is named, and a member skips only that line`(line: String, cause: String)
        throws
    {
        let text = "tenant.a.path=/a\n\(line)\n"
        let error = try #require(throws: ConfigurationError.self) {
            try EnsembleSettings(text: text)
        }
        #expect(error.line == 2)
        #expect(error.reason.contains(cause))

        let live = try merge("", text)
        #expect(live.tenants == [Tenant(name: "a", scope: .subtree("a"))])
        #expect(try report(of: live).skipped == [error.description])
    }

    @Test func `neither source undoes the other's protection`() throws {
        let live = try merge(
            "acl.inherit=/a\nenforceQuota=true\nblockedIdentities=sasl:a",
            "acl.inherit=/b\nenforceQuota=false\nblockedIdentities=sasl:b")
        #expect(live.aclInheritance.text == "/a,/b")
        #expect(live.enforceQuota)
        #expect(live.privileges.blocked.map(\.redactedText).sorted() == ["sasl:a", "sasl:b"])
    }

    @Test func `a tenant or a grant comes whole from the node, by name or by scope`() throws {
        let live = try merge(
            """
            tenant.a.path=/old
            tenant.a.watches=5
            tenant.former.path=/b
            tenant.own.identity=digest:own:c2VjcmV0
            feed.f.identity=sasl:old
            feed.f.path=/old
            """, "tenant.a.path=/a\ntenant.b.path=/b\nfeed.f.identity=sasl:new\nfeed.f.path=/a")
        #expect(live.tenants.map(\.name) == ["a", "b", "own"])
        #expect(live.tenants[0] == Tenant(name: "a", scope: .subtree("a")))
        #expect(live.privileges.grants.map(\.path) == ["/a"])

        let report = try report(of: live)
        #expect(report.zxid == Zxid(26))
        #expect(report.file.text == "tenant.own.identity=digest:own:HASH\n")
        #expect(report.fileDefines(prefix: "tenant.former."))
        #expect(!report.fileDefines(prefix: "tenant.b."))
    }

    @Test func `the limit on tenants counts both sources`() throws {
        let node = (1..<Tenant.maximumCount).map { "tenant.t\($0).path=/t\($0)\n" }.joined()
        #expect(try merge("tenant.a.path=/a", node).skipped == [])

        let full = try merge("tenant.a.path=/a\ntenant.b.path=/b", node)
        #expect(full.tenants.count == Tenant.maximumCount)
        #expect(full.skipped.count == 1)
        #expect(try merge("", node + "tenant.a.path=/a\ntenant.b.path=/b").skipped.count == 1)
    }

    @Test(arguments: [
        ("administrators=sasl:ops", "sasl:ops"), ("superUser=ops", "sasl:ops"),
        ("X509AuthenticationProvider.superUser=CN=ops", "x509:CN=ops"),
    ])
    func `an administrator cannot be blocked`(line: String, identity: String) throws {
        #expect(throws: ConfigurationError.self) {
            try parse(line, "blockedIdentities=\(identity)")
        }

        let live = try merge(line, "blockedIdentities=\(identity);sasl:app")
        #expect(live.privileges.blocked == [Identity(scheme: "sasl", id: "app")])
        #expect(live.skipped.count == 1)
    }

    @Test func `a member without the line in conf ignores the node`() {
        #expect(EnsembleSettings.Report(conf: "clientPort=2181\nenforceQuota=true\n") == nil)
    }
}
