import AviaryConfiguration
import TestSupport
import Testing

@Suite(.unit)
struct KerberosLoginTests {
    private func login(_ options: String) throws(ConfigurationError) -> KerberosLogin? {
        try KerberosLogin(
            section: "Server", jaas: "Server { \(KerberosLogin.module) required \(options); };",
            file: "jaas.conf", properties: ["own.host": "zk1", "/": "/"])
    }

    @Test func `Java's options are read, with properties and URLs`() throws {
        let login = try #require(
            try login(
                """
                useKeyTab="TRUE" keyTab="file:///etc${/}zk.keytab" storeKey=true debug=false
                principal="zookeeper/${own.host}@A" serviceName="zookeeper"
                """))
        #expect(login.keytab == "/etc/zk.keytab")
        #expect(login.principal == "zookeeper/zk1@A")
        #expect(login.prefersKeytab)
    }

    @Test func `the ticket cache is used where the keytab does not exist`() throws {
        let login = try login(#"useKeyTab=true keyTab="/nonexistent" useTicketCache=true"#)
        #expect(login?.prefersKeytab == false)
    }

    @Test func `a section without a source of keys is refused`() {
        let error = #expect(throws: ConfigurationError.self) { try login(#"keyTab="/zk.keytab""#) }
        #expect(error?.reason.hasPrefix("section Server has neither a keytab nor") == true)
    }
}
