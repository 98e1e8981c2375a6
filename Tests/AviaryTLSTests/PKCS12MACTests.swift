import SwiftASN1
import Testing

@testable import AviaryTLS

@Suite(.unit)
struct PKCS12MACTests {
    @Test(arguments: ["trust.p12", "server.p12", "stores/server-rc2.p12"])
    func `a store with a wrong MAC is used with a warning`(name: String) throws {
        func notices(_ bytes: [UInt8]) throws -> [String] {
            try Fixture.withFile(bytes) { path in
                let file = StoreFile(path, password: Fixture.password)
                return try name == "trust.p12" ? TrustStore(file).notices : KeyStore(file).notices
            }
        }
        var bytes = try FileBytes.read(Fixture.path(name))
        #expect(try notices(bytes) == [])
        let code = try BER.parse(bytes).children[2].children[0].children[1].value
        bytes[code.startIndex] ^= 1
        #expect(try notices(bytes).map { $0.contains("wrong MAC") } == [true])
    }
}
