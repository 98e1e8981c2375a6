import AviaryCore
import AviaryWire
import TestSupport
import Testing

@Suite(.unit)
struct CertificateNameTests {
    @Test(arguments: [
        ("CN=admin, O=orders", "CN=admin,O=orders"), ("cn = admin;o=orders", "CN=admin,O=orders"),
        ("CN=\"Doe, John\",S=Bavaria", "CN=Doe\\, John,ST=Bavaria"),
        ("CN=a + UID=b,O=c", "CN=a+UID=b,O=c"),
    ])
    func `a distinguished name is normalized to certificate form`(given: String, usual: String) {
        #expect(X509Policy.usualForm(of: ByteString(given)) == ByteString(usual))
    }

    @Test(arguments: ["CN=admin,O=orders", "CN=Doe\\, John", "admin", "", "SERIALNUMBER=5,CN=a"])
    func `a normalized, invalid or unsupported name is not rewritten`(name: String) {
        #expect(X509Policy.usualForm(of: ByteString(name)) == nil)
    }
}
