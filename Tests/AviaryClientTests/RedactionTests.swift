import AviaryClient
import TestSupport
import Testing

@Suite(.sessions)
struct RedactionTests {
    @Test func `printing credentials shows no secret`() {
        let values: [Any] = [
            SASLCredential(user: "bob", password: "marker"),
            AuthCredential.digest(user: "bob", password: "marker"),
            SessionCredentials(id: .none, password: Array("marker".utf8)),
            ClientTLS(identity: .pem("marker", password: "marker")),
        ]
        for value in values {
            var text = "\(value) \(String(reflecting: [value]))"
            dump(value, to: &text)
            // 109 is the first letter as a byte.
            #expect(!text.contains("marker") && !text.contains("109"), "\(text)")
        }
    }

    @Test(
        arguments: [
            "zk://ops:%@one:2181/app", "ops:%@one", "ops:%@one:2181", "ops:%@one:2181,two:2181/app",
            "one:2181,ops:%@two:2181", "zk+tls://:%@[::1]:2181",
            "zookeeper://one:2181?username=ops&password=%", "one:2181?user=ops&key=%",
            "one:2181?pwd=%",
            "one:2181;Password=%", "zk://ops:%@one?password=%", "one?password=%",
            "one:2181/app?password=%", "one:2181/ops:%@x", "ops:%:2181",
            "unix:/run/a.sock?password=%", "unix:/run/a.sock:/app?password=%",
        ], ["qq", "qq@qq", "qq/qq", "qq,qq", "qq:qq", "qq qq", "qq=qq?qq", "qq://qq", "\u{301}qq"])
    func `no piece of an address's password is printed`(_ form: String, _ password: String) {
        let text = form.replacing("%", with: password)
        var printed = ConnectString.shown(text)
        #expect(!ConnectString.shown(text.replacing("@", with: "%40")).contains("qq"))
        do throws(ClientError) {
            let parsed = try ConnectString(text)
            printed += "\(parsed.hosts)" + (parsed.chroot?.absence ?? "")
        } catch {
            dump(error, to: &printed)
        }
        #expect(!printed.contains("qq"), "\(printed)")
    }

    @Test(arguments: ["ops:qq@two:2", "ops:qq%40two:2", "qq@two", "two?password=qq,qq", "two:qq"])
    func `a bad server is named by its position`(_ server: String) {
        let error = #expect(throws: ClientError.self) { try ConnectString("one:1,\(server)") }
        #expect(error?.message.contains("server 2 of the address") == true)
        #expect(error?.message.contains("qq") == false)
    }

    @Test func `a chroot that looks like an option is used as it is`() throws {
        #expect(try ConnectString("one:2181/passwords?a=b").chroot == "/passwords?a=b")
        #expect(ConnectString.shown("one:2181/passwords?a=b") == "one:2181/passwords?***")
    }

    @Test(arguments: [
        "auth.example:2181,[fe80::1%eth0]:2181", "one:2181/app@prod",
        "zk_1.bücher-2.:2181/passwords",
        "unix:/run/aviary@1/client.sock:/auth",
    ])
    func `an address without a login is printed as it is`(_ text: String) throws {
        #expect(ConnectString.shown(text) == text)
        let hosts = try ConnectString(text).hosts
        #expect(hosts.allSatisfy { text.contains($0.description) })
    }
}
