import TestSupport
import Testing

@testable import AviaryTLS

@Suite(.unit)
struct KeyStoreTests {
    @Test(arguments: [
        "server.pem", "server.p12", "server.jks", "server-ec.pem", "server-chain.pem", "client.p12",
        "client.jks", "stores/really-pkcs12.jks", "stores/server-3des.p12", "stores/server-rc2.p12",
        "stores/server-pbes2.pem", "stores/server-pbe3des.pem", "stores/server-pkcs1.pem",
        "stores/server-pkcs1-encrypted.pem", "stores/two-keys.p12", "stores/two-keys.jks",
    ])
    func `a key store is read whatever its format`(name: String) throws {
        let entry = try KeyStore(Fixture.store(name)).entry(for: .server)
        let isClient = name.hasPrefix("client")
        #expect(entry.certificate.name == "CN=\(isClient ? "alice" : "localhost"),O=Aviary Test")
    }

    @Test(arguments: ["stores/two-keys.p12", "stores/two-keys.jks"])
    func `each key in a store has its own certificate`(name: String) throws {
        let entries = try KeyStore(Fixture.store(name)).entries
        #expect(entries.count == 2)
        #expect(Set(entries.map(\.certificate)).count == 2)
    }

    @Test(arguments: ["stores/non-ascii.pem", "stores/non-ascii.p12", "server.pem"])
    func `a non-ASCII password unlocks a key store`(name: String) throws {
        #expect(try KeyStore(Fixture.store(name, password: "Schlüssel")).entries.count == 1)
    }

    @Test(arguments: [
        ("server.p12", "another password"), ("server.jks", "another password"),
        ("stores/server-pbes2.pem", "another password"),
        ("stores/server-3des.p12", "another password"),
        ("stores/server-pbe3des.pem", "another password"),
        ("stores/server-pkcs1-encrypted.pem", "another password"),
    ])
    func `a wrong password outside ASCII is refused`(name: String, reason: String) {
        let error = #expect(throws: TLSFileError.self) {
            try KeyStore(Fixture.store(name, password: "Schlüssel"))
        }
        #expect(error?.problem.contains(reason) == true)
    }

    @Test func `a password file may have a byte-order mark`() throws {
        let store = try Fixture.withFile(Array("\u{FEFF}aviary-test\r\n".utf8)) { path in
            try KeyStore(StoreFile(Fixture.path("server.p12"), passwordPath: path))
        }
        #expect(store.entries.count == 1)
    }

    @Test func `a chain has the leaf certificate first and its issuer next`() throws {
        let entry = try KeyStore(Fixture.store("server-chain.pem")).entry(for: .server)
        #expect(entry.chain.count == 2)
        #expect(entry.chain[1].subject == entry.chain[0].issuer)
    }

    @Test(arguments: [
        ("server.p12", "wrong", "has another password, or is damaged"),
        ("server.jks", "wrong", "has another password, or is damaged"),
        (
            "stores/server-pbes2.pem", "wrong",
            "has a private key with another password, or a damaged one"
        ),
        ("ca.pem", "", "has no private key"),
        ("trust.p12", "aviary-test", "has no private key"),
        ("stores/other-key-password.jks", "aviary-test", "has a key with a password of its own"),
        ("stores/server-ec.bcfks", "aviary-test", "-deststoretype PKCS12"),
        ("README.md", "", "is neither PEM, nor a Java key store, nor PKCS #12"),
        ("absent.pem", "", "No such file or directory"),
    ])
    func `an unusable store is refused with the reason`(
        name: String, password: String, reason: String
    ) {
        let error = #expect(throws: TLSFileError.self) {
            try KeyStore(Fixture.store(name, password: password))
        }
        #expect(error?.description.contains(reason) == true, "\(error?.description ?? "")")
        #expect(error?.file == Fixture.path(name))
    }

    @Test func `an encrypted key without a password is refused with advice to set one`() {
        let error = #expect(throws: TLSFileError.self) {
            try KeyStore(Fixture.store("stores/server-pbes2.pem", password: nil))
        }
        #expect(error?.problem.contains("set its password") == true)
    }

    @Test func `a key that does not match its certificate is refused`() throws {
        let one = try FileBytes.read(Fixture.path("ca.pem"))
        let other = PEMBlock.all(in: try FileBytes.read(Fixture.path("server.pem"))).last {
            $0.isPrivateKey
        }
        let error = try Fixture.withFile(one + (try #require(other)).bytes) { path in
            #expect(throws: TLSFileError.self) { try KeyStore(StoreFile(path)) }
        }
        #expect(error?.problem.contains("not the one of its certificate") == true)
    }

    /// As editors, mail programs and other systems leave a file.
    @Test(arguments: ["crlf", "mark", "utf16", "spaced", "text", "indented"])
    func `PEM may have CRLF, a BOM, UTF-16, extra whitespace or other text`(how: String) throws {
        let text = String(decoding: try FileBytes.read(Fixture.path("server.pem")), as: UTF8.self)
        let saved: [UInt8] =
            switch how {
            case "crlf": Array(text.split(separator: "\n").joined(separator: "\r\n").utf8)
            case "mark": [0xEF, 0xBB, 0xBF] + Array(text.utf8)
            case "utf16": [0xFF, 0xFE] + text.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
            case "spaced": Array(text.split(separator: "\n").joined(separator: "\n\n").utf8)
            case "text": Array("Our server, see below.\n\(text)\nRegards\n".utf8)
            default:
                Array(
                    text.split(separator: "\n").map { "    \($0)  " }.joined(separator: "\n").utf8)
            }
        let name = try Fixture.withFile(saved) { path in
            try KeyStore(StoreFile(path)).entry(for: .server).certificate.name
        }
        #expect(name == "CN=localhost,O=Aviary Test")
    }

    @Test(arguments: ["", "\n", "\n\n", "\r\n\r\n\r\n", "\n \t\n  "])
    func `a password file may end in blank lines`(ending: String) throws {
        let name = try Fixture.withFile(Array((Fixture.password + ending).utf8)) { path in
            let file = StoreFile(Fixture.path("server.jks"), password: "no", passwordPath: path)
            return try KeyStore(file).entry(for: .server).certificate.name
        }
        #expect(name == "CN=localhost,O=Aviary Test")
    }

    @Test(arguments: [(" a b \n\n", " a b "), (" \n", " "), ("a\n\nb\n", "a\n\nb"), ("\n\n", "")])
    func `a password file keeps the password's own whitespace`(text: String, password: String)
        throws
    {
        let secret = try Fixture.withFile(Array(text.utf8)) { path in
            try StoreFile("store", passwordPath: path).secret()
        }
        #expect(secret == password)
    }

    @Test(arguments: [
        "sha512.pem", "scrypt.pem", "camellia.pem", "camellia-traditional.pem", "two-key-des.p12",
    ])
    func `a key with unsupported encryption is not blamed on the password`(name: String) {
        let error = #expect(throws: TLSFileError.self) {
            try KeyStore(Fixture.store("unsupported/\(name)"))
        }
        #expect(error?.problem.contains("unsupported cipher or key derivation") == true)
        #expect(error?.problem.contains("password") == false)
    }

    @Test func `a truncated key store or trust store is refused`() throws {
        for name in ["server.jks", "server.p12", "trust.p12"] {
            let bytes = try FileBytes.read(Fixture.path(name))
            for count in stride(from: 0, to: bytes.count, by: 97) {
                try Fixture.withFile(Array(bytes.prefix(count))) { path in
                    let file = StoreFile(path, password: Fixture.password)
                    #expect(throws: TLSFileError.self) { try KeyStore(file) }
                    #expect(throws: TLSFileError.self) { try TrustStore(file) }
                }
            }
        }
    }
}
