import AviaryCore
import AviaryWire
import Foundation
import TestSupport
import Testing

@testable import AviaryConfiguration
@testable import AviaryServer

@Suite(.sessions)
struct DigestMD5Tests {
    /// RFC 2831, section 4.
    private func exchange() -> DigestMD5 {
        DigestMD5(
            passwords: ["chris": "secret"], nonce: [UInt8]("OA6MG9tEQGm2hh".utf8),
            realm: "elwood.innosoft.com", digestURI: "imap/elwood.innosoft.com")
    }

    private let response = """
        charset=utf-8,username="chris",realm="elwood.innosoft.com",nonce="OA6MG9tEQGm2hh",\
        nc=00000001,cnonce="OA6MHXh6VqTrRk",digest-uri="imap/elwood.innosoft.com",\
        response=d388dad90d4bbd760a152321f2143af7,qop=auth
        """

    private func answer(_ response: String) -> SASLStep {
        var exchange = exchange()
        _ = exchange.step([])
        return exchange.step([UInt8](response.utf8))
    }

    @Test func `the example of RFC 2831 authenticates, and the server proves itself`() {
        var exchange = exchange()
        let challenge = """
            realm="elwood.innosoft.com",nonce="OA6MG9tEQGm2hh",charset=utf-8,algorithm=md5-sess
            """
        let first = exchange.step([])
        #expect(first == .challenge([UInt8](challenge.utf8)))
        let proof = [UInt8]("rspauth=ea40f60335c427b5527b84dbabcdfffd".utf8)
        let second = exchange.step([UInt8](response.utf8))
        #expect(second == .authenticated(user: "chris", token: proof))
    }

    @Test func `a plaintext password is verified against the SASL users`() {
        var policy = SASLPolicy()
        #expect(policy.isCorrect(user: "bob", password: "secret") == nil)
        let passwords: [ByteString: ByteString] = ["bob": "secret", "a \"b\" \\": "pässword ☃"]
        policy.begin = { DigestMD5(passwords: passwords, nonce: SASLPolicy.makeNonce()) }
        policy.superUsers = ["bob"]
        let names = { (user: String, password: String) in
            policy.isCorrect(user: user, password: password) == true
                ? policy.identities(of: ByteString(user)).map { "\($0.scheme):\($0.id)" } : []
        }
        #expect(names("bob", "secret") == ["sasl:bob", "super:"])
        #expect(names("a \"b\" \\", "pässword ☃") == ["sasl:a \"b\" \\"])
        for (user, password) in [("bob", "Secret"), ("bob", ""), ("eve", "secret"), ("", "")] {
            #expect(names(user, password) == [])
        }
    }

    @Test func `a replayed response is refused`() {
        var exchange = exchange()
        _ = exchange.step([])
        _ = exchange.step([UInt8](response.utf8))
        let again = exchange.step([UInt8](response.utf8))
        #expect(again == .refused)
    }

    @Test(arguments: [
        ("d388", "d389"), ("chris", "chros"), ("nc=00000001", "nc=00000002"),
        ("OA6MG9tEQGm2hh\",nc", "OA6MG9tEQGm2hi\",nc"), ("qop=auth", "qop=auth-int"),
        ("imap/", "smtp/"), ("cnonce=\"", "cnonce=\"x"), ("realm=\"e", "realm=\"f"),
        ("qop=auth", "qop=auth,authzid=\"root\""), ("qop=auth", "qop=auth,qop=auth"),
        ("username=\"chris\"", "username=\"chris"), ("response=", "answer="),
    ])
    func `a response with one thing changed is refused`(change: (from: String, to: String)) {
        let changed = response.replacing(change.from, with: change.to, maxReplacements: 1)
        #expect(changed != response)
        #expect(answer(changed) == .refused)
    }

    @Test func `a first token that is not empty is refused, and so is one that is too long`() {
        var exchange = exchange()
        let first = exchange.step([1])
        #expect(first == .refused)
        #expect(answer(response + "," + String(repeating: " ", count: 5000)) == .refused)
    }

    @Test func `whitespace and backslash escapes are parsed as in RFC 2831`() {
        let blank = response.replacing(",", with: " , ")
            .replacing("\"chris\"", with: "\"ch\\ris\"")
        guard case .authenticated("chris", _) = answer(blank) else {
            Issue.record("not authenticated")
            return
        }
    }
}

@Suite(.sessions)
struct SASLUsersTests {
    private let jaas = """
        /* two sections */
        Client { org.example.Module optional; };
        Server {
            // who may
            org.apache.zookeeper.server.auth.DigestLoginModule required
            user_super="adminsecret"
            user_bob="bob\\"s; }"; # the end
        };
        """

    @Test func `users are read from the requested section of a JAAS file`() throws {
        let users = try SASLUsers.parse(jaas: jaas, section: "Server", file: "jaas.conf")
        #expect(users == ["super": "adminsecret", "bob": "bob\"s; }"])
    }

    @Test(arguments: [
        (
            "Other",
            "jaas.conf: has no section Other; write one as in Other { "
                + "org.apache.zookeeper.server.auth.DigestLoginModule required "
                + "user_bob=\"secret\"; };"
        ),
        (
            "Client",
            "jaas.conf: has org.example.Module in its section Client, and Aviary knows only "
                + "org.apache.zookeeper.server.auth.DigestLoginModule and "
                + "com.sun.security.auth.module.Krb5LoginModule"
        ),
    ])
    func `a JAAS file without users is refused`(section: String, message: String) {
        #expect {
            try SASLUsers.parse(jaas: jaas, section: section, file: "jaas.conf")
        } throws: { error in
            "\(error)" == message
        }
    }

    @Test(arguments: [
        ("${app.password}", "secret"), ("a${/}${app.password}", "a/secret"), ("${$}{a}", "${a}"),
        ("${{a}}", "${{a}}"), ("$a${", "$a${"), (#"a\tb\101\q"#, "a\tbAq"), ("${missing}", nil),
        ("${empty}", nil),
    ])
    func `passwords are read as Java reads them`(written: String, expected: String?) {
        let text = """
            S { org.apache.zookeeper.server.auth.DigestLoginModule required
                user_app="\(written)" username=app password="\(written)"; };
            """
        let properties = ["app.password": "secret", "empty": ""]
        let users = try? SASLUsers.parse(jaas: text, section: "S", file: "", properties: properties)
        #expect(users == expected.map { ["app": ByteString($0)] })
        let login = try? SASLUsers.login(jaas: text, section: "S", file: "", properties: properties)
        #expect(login?.password == expected)
    }

    @Test func `users of several modules are merged, and Kafka's count only for clients`() throws {
        let digest = "org.apache.zookeeper.server.auth.DigestLoginModule required"
        let text = """
            S { \(digest) user_a=old; \(digest) user_a=new user_b=two;
                org.apache.kafka.common.security.plain.PlainLoginModule required user_c=three; };
            """
        let clients = try SASLUsers.parse(jaas: text, section: "S", file: "")
        #expect(clients == ["a": "new", "b": "two", "c": "three"])
        let members = try SASLUsers.parse(jaas: text, section: "S", file: "", isForMembers: true)
        #expect(members == ["a": "new", "b": "two"])
    }

    @Test func `a quorum-only JAAS file causes a warning unless members use JAAS`() throws {
        let directory = try TemporaryDirectory()
        let file = directory.path + "/jaas.conf"
        try "QuorumServer { org.example.Module required; };".write(
            toFile: file, atomically: true, encoding: .utf8)
        var security = SecurityConfiguration()
        security.jaasFile = file
        for membersUseJAAS in [false, true] {
            var warnings: [String] = []
            _ = try Authentication(security, membersUseJAAS: membersUseJAAS) {
                warnings.append($0)
            }
            #expect(warnings.isEmpty == membersUseJAAS)
        }
    }

    @Test(arguments: [
        "Server {", "Server { a required", "Server { a required x=\"", "Server }", "{",
        "Server { a required user_bob='secret'; };",
    ])
    func `a JAAS file that ends too early, or has single quotes, is refused`(text: String) {
        #expect(throws: ConfigurationError.self) {
            try SASLUsers.parse(jaas: text, section: "Server", file: "jaas.conf")
        }
    }

    @Test func `a users file has one user and password per line`() throws {
        let text = "# users\nbob:se:cret\r\n\n  \nali\u{e9}:p\n"
        let users = try SASLUsers.parse(lines: text, file: "users")
        #expect(users == ["bob": "se:cret", "ali\u{e9}": "p"])
    }

    @Test(arguments: [
        ("bob\n", "users:1: is not a user and a password; write it as in bob:secret"),
        ("a:b\nbob:\n", "users:2: is not a user and a password; write it as in bob:secret"),
        ("a:b\na:c", "users:2: names a for the second time; remove one"),
        (
            "#\n",
            "users: names no user, so nobody could authenticate; add one, or take the key out"
        ),
    ])
    func `an error in a users file is reported with its location`(text: String, message: String) {
        #expect {
            try SASLUsers.parse(lines: text, file: "users")
        } throws: { error in
            "\(error)" == message
        }
    }
}
