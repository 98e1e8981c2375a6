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
}
